/** Whether the machine has booted since this daemon last ran: the boot's id, kept in the run folder. */
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

export const bootId = (): string => readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim();

/** True if the machine has booted since this daemon last ran here: then nothing that it started can be running. */
export function hasRebooted(run: string): boolean {
  const path = join(run, 'boot-id');
  return !existsSync(path) || readFileSync(path, 'utf8').trim() !== bootId();
}

export function rememberBoot(run: string): void {
  mkdirSync(run, { recursive: true });
  writeFileSync(join(run, 'boot-id'), bootId());
}
