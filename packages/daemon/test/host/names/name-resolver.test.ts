import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import type { Membership } from '@systole/status/membership';
import { knownAddress, useAddresses, withKnownAddresses } from '../../../src/host/names/known-addresses.ts';
import { NameResolver } from '../../../src/host/names/name-resolver.ts';
import { type AddressTable, NameCache } from '../../../../node/src/index.ts';

beforeEach(() => vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] }));
afterEach(() => {
  vi.useRealTimers();
  useAddresses({});
});

const never = (): Promise<readonly string[]> => new Promise(() => undefined);
const lookUp = (resolver: NameResolver, host: string): Promise<unknown> =>
  new Promise((resolve) => resolver.lookup(host, {}, (error, address) => resolve(error?.code ?? address)));

test('a name keeps its last good address through failed lookups, until another one is returned', () => {
  const cache = new NameCache({ arbiter: ['192.0.2.1'] });
  cache.watch(['arbiter']);
  expect([cache.takeDue(0), cache.takeDue(0)]).toEqual(['arbiter', undefined]);
  cache.failed('arbiter', 'EAI_AGAIN', 10);
  expect(cache.problems).toEqual([{ name: 'arbiter', error: 'EAI_AGAIN', addresses: ['192.0.2.1'] }]);
  expect(cache.nextDueAt).toBe(2010);
  expect(cache.resolved('arbiter', ['192.0.2.2', '192.0.2.3'], 3000)).toBe(true);
  expect(cache.resolved('arbiter', ['192.0.2.3', '192.0.2.2'], 4000)).toBe(false);
  expect([cache.table, cache.problems]).toEqual([{ arbiter: ['192.0.2.2', '192.0.2.3'] }, []]);
});

test('senders get an address of their family, and an IP address as it is', () => {
  useAddresses({ peer: ['2001:db8::1', '192.0.2.1'] });
  expect([knownAddress('peer', 4), knownAddress('peer', 6)]).toEqual(['192.0.2.1', '2001:db8::1']);
  expect([knownAddress('192.0.2.7', 4), knownAddress('unknown', 4)]).toEqual(['192.0.2.7', undefined]);
});

test('new addresses are passed on, and IP addresses are not looked up', async () => {
  const tables: AddressTable[] = [];
  const resolve = vi.fn(() => Promise.resolve(['192.0.2.1']));
  const resolver = new NameResolver({ saved: {}, changed: (table) => tables.push(table), resolve });
  resolver.watch(['peer', '192.0.2.7']);
  await vi.advanceTimersByTimeAsync(1);
  resolver.close();
  expect(resolve.mock.calls).toEqual([['peer']]);
  expect(tables).toEqual([{ peer: ['192.0.2.1'] }]);
});

test('a name server that never answers occupies four threads, is reported, and delays no connection', async () => {
  const resolve = vi.fn(never);
  const resolver = new NameResolver({ saved: { r9: ['192.0.2.9'] }, changed: () => undefined, resolve });
  resolver.watch(['r1', 'r2', 'r3', 'r4', 'r5', 'r9']);
  await vi.advanceTimersByTimeAsync(5000);
  expect(await lookUp(resolver, 'r9')).toBe('192.0.2.9');
  expect(resolve).toHaveBeenCalledTimes(4);
  expect(resolver.problems[0]).toEqual({ name: 'r1', error: 'timeout', addresses: [] });
  resolver.close();
});

test('a connection gets the fresh address if there is one, and the error if none was ever known', async () => {
  const resolve = (name: string): Promise<readonly string[]> =>
    name === 'moved'
      ? Promise.resolve(['192.0.2.2'])
      : Promise.reject(Object.assign(new Error(), { code: 'ENOTFOUND' }));
  const saved = { moved: ['192.0.2.1'], gone: ['192.0.2.3'] };
  const resolver = new NameResolver({ saved, changed: () => undefined, resolve });
  const answers = await Promise.all(['moved', 'gone', 'typo'].map((host) => lookUp(resolver, host)));
  expect(answers).toEqual(['192.0.2.2', '192.0.2.3', 'ENOTFOUND']);
});

test('agents get the last good address of a peer that is configured by name', () => {
  useAddresses({ four: ['192.0.2.1'], six: ['2001:db8::1'] });
  const peers = ['four', 'six', '192.0.2.7', 'unknown'].map((address) => ({ node: 'n', address, isUp: true }));
  const membership = { links: [{ id: 0, mtu: 1500, peers }] } as unknown as Membership;
  const addresses = withKnownAddresses(membership).links[0]?.peers.map(({ address }) => address);
  expect(addresses).toEqual(['192.0.2.1', '2001:db8::1', '192.0.2.7', 'unknown']);
});
