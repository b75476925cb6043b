/** Detects a reboot since the daemon's last run by storing the boot id in the run directory. */
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

export const bootId = (): string => readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim();

/**
 * Whether the machine has rebooted since the daemon last ran. If so, nothing that the daemon started is still running.
 */
export function hasRebooted(run: string): boolean {
  const path = join(run, 'boot-id');
  return !existsSync(path) || readFileSync(path, 'utf8').trim() !== bootId();
}

export function rememberBoot(run: string): void {
  mkdirSync(run, { recursive: true });
  writeFileSync(join(run, 'boot-id'), bootId());
}
