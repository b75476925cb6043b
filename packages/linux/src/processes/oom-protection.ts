/**
 * The unit file protects the daemon from the OOM killer, and child processes inherit that. Agents and their services
 * must not keep the protection, or the kernel would kill other processes in their place.
 */
import { readFileSync, writeFileSync } from 'node:fs';

const scoreOf = (pid: number | 'self'): string => `/proc/${pid}/oom_score_adj`;

let isProtected: boolean | undefined;

/** Resets the OOM score adjustment of a newly started process. */
export function endProtection(pid: number): void {
  isProtected ??= Number(readFileSync(scoreOf('self'), 'utf8')) < 0;
  if (!isProtected) return;
  try {
    writeFileSync(scoreOf(pid), '0');
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code !== 'ENOENT' && code !== 'ESRCH') throw error; // it has already exited
  }
}
