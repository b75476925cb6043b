/**
 * The arbiter is configured by host name. Each run of a daemon resolves it with the production name cache, and saves
 * the address.
 */
import { type AddressTable, NameCache } from '@systole/node';
import type { Machine } from '../machines/machine.ts';

const NAME = 'arbiter.example';

export interface NameServer {
  isDown: boolean;
}

/** Returns a function that reports whether the daemon currently has an address for the arbiter. */
export function arbiterResolver(machine: Machine, server: NameServer): () => boolean {
  const cache = new NameCache(machine.disk.read('addresses') as AddressTable | undefined);
  cache.watch([NAME]);
  return () => {
    const now = machine.monotonic();
    if (cache.takeDue(now) !== undefined) {
      if (server.isDown) cache.failed(NAME, 'EAI_AGAIN', now);
      else if (cache.resolved(NAME, ['192.0.2.1'], now))
        machine.disk.replace('addresses', cache.table, () => undefined);
    }
    return cache.addressesOf(NAME).length > 0;
  };
}
