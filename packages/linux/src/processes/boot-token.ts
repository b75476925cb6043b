/** Identifies the current boot of a machine or container. */
import { randomUUID } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { bootId } from '../system/boot.ts';
import { statOf } from './process-stat.ts';

/** A container keeps the kernel's boot id when it restarts, so the start time of process 1 is included. */
export const thisBoot = (): string => `${bootId()} ${statOf(1)?.startTicks ?? ''}`;

/**
 * A token that stays the same only while the machine has certainly not rebooted. It includes a random part in the run
 * directory, for nodes that share a kernel and its processes, as in the demo.
 */
export function bootToken(run: string): string {
  const path = join(run, 'boot-token');
  try {
    return `${thisBoot()} ${readFileSync(path, 'utf8')}`;
  } catch {
    const random = randomUUID();
    try {
      writeFileSync(path, random);
    } catch {
      // The directory is full. The next run will count as a new boot, which never causes a device to be distrusted.
    }
    return `${thisBoot()} ${random}`;
  }
}
