/**
 * Which machine this is, whatever disk it runs from: what its firmware, or the hypervisor, says of it. A virtual machine that was
 * cloned, or restored from a backup as a new one, has another identity than the one that its disk comes from.
 *
 * It is kept as a hash, since the system lets only root read it.
 */
import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';

/** In this order; ARM boards without the first have the second. */
const places = ['/sys/class/dmi/id/product_uuid', '/sys/firmware/devicetree/base/serial-number'];

/** Undefined: the machine does not say. */
export function machineIdentity(read = (path: string): string => readFileSync(path, 'latin1')): string | undefined {
  for (const path of places) {
    try {
      const identity = read(path).replaceAll('\0', '').trim().toLowerCase();
      if (identity !== '') return createHash('sha256').update(`systole ${identity}`).digest('hex').slice(0, 32);
    } catch {
      continue; // there is none
    }
  }
  return undefined;
}
