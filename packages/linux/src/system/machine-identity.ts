/**
 * Identifies the machine by the id from its firmware or hypervisor, independently of its disk. A virtual machine that
 * was cloned, or restored from a backup as a new machine, gets a different id.
 *
 * Only root may read the id, so it is stored as a hash.
 */
import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';

/** Tried in order. ARM boards without DMI have the second file. */
const places = ['/sys/class/dmi/id/product_uuid', '/sys/firmware/devicetree/base/serial-number'];

/** Returns undefined if the firmware provides no id. */
export function machineIdentity(read = (path: string): string => readFileSync(path, 'latin1')): string | undefined {
  for (const path of places) {
    try {
      const identity = read(path).replaceAll('\0', '').trim().toLowerCase();
      if (identity !== '') return createHash('sha256').update(`systole ${identity}`).digest('hex').slice(0, 32);
    } catch {
      continue; // the file does not exist or is unreadable
    }
  }
  return undefined;
}
