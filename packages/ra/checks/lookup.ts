/**
 * Resolves host names for checks. A lookup cannot be cancelled, and occupies a thread of the pool that all checks share
 * for as long as the DNS server is silent. Concurrent lookups of one name therefore share a thread.
 */
import { lookup, type LookupAddress } from 'node:dns';
import type { LookupFunction } from 'node:net';

const lookups = new Map<string, Promise<LookupAddress[]>>();

export const sharedLookup: LookupFunction = (name, options, callback) => {
  const key = `${name} ${options.family ?? 0}`;
  const resolve = (): Promise<LookupAddress[]> =>
    new Promise((succeed, fail) => {
      lookup(name, { ...options, all: true }, (error, addresses) => {
        // `localhost` does not change, and most checks use it.
        if (error !== null || name !== 'localhost') lookups.delete(key);
        if (error === null) succeed(addresses);
        else fail(error);
      });
    });
  lookups.getOrInsertComputed(key, resolve).then(
    (addresses) =>
      options.all === true
        ? callback(null, addresses)
        : callback(null, addresses[0]?.address ?? '', addresses[0]?.family),
    (error: NodeJS.ErrnoException) => callback(error, ''),
  );
};
