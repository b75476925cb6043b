/**
 * The unit file keeps the daemon from being killed when the machine is out of memory, and what a process starts inherits
 * that. Agents and the services that they start do not get it: the kernel would have to kill others for their sake.
 */
import { readFileSync, writeFileSync } from 'node:fs';

const scoreOf = (pid: number | 'self'): string => `/proc/${pid}/oom_score_adj`;

let isProtected: boolean | undefined;

/** Makes a program that has just started as likely to be killed as any other. */
export function endProtection(pid: number): void {
  isProtected ??= Number(readFileSync(scoreOf('self'), 'utf8')) < 0;
  if (!isProtected) return;
  try {
    writeFileSync(scoreOf(pid), '0');
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code !== 'ENOENT' && code !== 'ESRCH') throw error; // it has ended already
  }
}
