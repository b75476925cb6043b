/** Renews the leases. The messaging thread does this, so that a busy main thread cannot get a service killed. */
import { writeSync } from 'node:fs';
import { uptime } from 'node:os';

/** The guards' clock, which keeps running while the machine is asleep. */
export const uptimeMs = (): number => Math.round(uptime() * 1000);

/** Overwrites the file in place, which needs neither a disk nor free space in /run. */
export function writeRenewal(descriptor: number, atMs: number): void {
  writeSync(descriptor, `${String(atMs).padEnd(15)}\n`, 0);
}
