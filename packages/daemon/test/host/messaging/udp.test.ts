import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import process from 'node:process';
import { setTimeout as sleep } from 'node:timers/promises';
import { deferrablePrefix } from '@systole/messaging';
import { describe, expect, test } from 'vitest';
import { type Datagram, Link } from '../../../src/host/messaging/udp.ts';

const group = '239.255.77.9';
const port = 41_977;

function collector() {
  const received: Datagram[] = [];
  const failures: string[] = [];
  return {
    received,
    failures,
    events: {
      received: (datagrams: readonly Datagram[]) => void received.push(...datagrams),
      failed: (_link: number, code: string) => void failures.push(code),
    },
  };
}

const options = (more: object = {}) => ({
  link: 0,
  address: '127.0.0.1',
  port,
  group,
  ttl: 1,
  isLoopback: true,
  ...more,
});

describe('the sockets of a link', () => {
  test('carry multicast between nodes on one host, and unicast replies to only one of them', async () => {
    const [one, two] = [collector(), collector()];
    const [a, b] = [await Link.open(options(), one.events), await Link.open(options(), two.events)];
    try {
      a.send([{ to: 'multicast', bytes: Buffer.from('hello') }]);
      await expect.poll(() => two.received.length).toBe(1);
      const [hello] = two.received;
      expect(hello).toMatchObject({ link: 0, via: 'multicast', from: { host: '127.0.0.1', port: a.port } });
      b.send([{ to: hello?.from ?? 'multicast', bytes: Buffer.from('you') }]);
      await expect.poll(() => one.received.some((datagram) => datagram.via === 'unicast')).toBe(true);
      expect(two.received.filter((datagram) => datagram.via === 'unicast')).toEqual([]);
    } finally {
      a.close();
      b.close();
    }
  });

  test.for([
    ['IPv4', '127.0.0.1'],
    ['IPv6', '::1'],
  ] as const)('carry a burst of datagrams of any size, intact and in order, by %s', async ([, address]) => {
    const [one, two] = [collector(), collector()];
    const own = { link: 0, address, port, ttl: 1, isLoopback: true };
    const [a, b] = [await Link.open(own, one.events), await Link.open(own, two.events)];
    try {
      const sizes = [...Array.from({ length: 150 }, () => 1400), 20, 1400, 1400, 1401, 0, 9000, 9000, 1, 2, 1, 1];
      const datagrams = sizes.map((size, index) => Buffer.alloc(size, index + 1));
      const to = { host: address, port: b.port };
      a.send(datagrams.map((bytes) => ({ to, bytes })));
      await expect.poll(() => two.received.length).toBe(sizes.length);
      expect(two.received.every(({ from }) => from.host === address && from.port === a.port)).toBe(true);
      expect(Buffer.concat(two.received.map(({ bytes }) => bytes)).equals(Buffer.concat(datagrams))).toBe(true);
      expect(two.received.map(({ bytes }) => bytes.length)).toEqual(sizes);
      expect(one.failures).toEqual([]);
    } finally {
      a.close();
      b.close();
    }
  });

  test.for([
    ['a forbidden destination', { host: '255.255.255.255', port }, 100, ['EACCES']],
    ['a datagram that is too large', { host: '127.0.0.1', port }, 65_508, ['EMSGSIZE']],
    ['a peer that is not up', { host: '127.0.0.1', port: 9 }, 100, []],
  ] as const)('report %s, and still send the others', async ([, to, size, told]) => {
    const [one, two] = [collector(), collector()];
    const own = { link: 0, address: '127.0.0.1', port, ttl: 1, isLoopback: true };
    const [a, b] = [await Link.open(own, one.events), await Link.open(own, two.events)];
    try {
      const peer = { host: '127.0.0.1', port: b.port };
      const good = [1, 2, 3].map((value) => ({ to: peer, bytes: Buffer.alloc(100, value) }));
      a.send([...good, { to, bytes: Buffer.alloc(size) }, ...good]);
      a.send(good);
      await expect.poll(() => two.received.map(({ bytes }) => bytes[0])).toEqual([1, 2, 3, 1, 2, 3, 1, 2, 3]);
      await expect.poll(() => one.failures).toEqual(told);
    } finally {
      a.close();
      b.close();
    }
  });

  test('leave deferrable datagrams in the kernel until they are read, and report how long they waited', async () => {
    const [one, two] = [collector(), collector()];
    const [a, b] = [await Link.open(options(), one.events), await Link.open(options(), two.events)];
    try {
      const patient = Buffer.alloc(100, 7);
      patient.writeUInt32BE(deferrablePrefix);
      const urgent = Buffer.alloc(100, 8);
      const to = { host: '127.0.0.1', port: b.port };
      a.send([
        { to: 'multicast', bytes: patient },
        { to, bytes: patient },
        { to: 'multicast', bytes: urgent },
        { to, bytes: urgent },
      ]);
      await expect.poll(() => two.received.map(({ via }) => via).toSorted()).toEqual(['multicast', 'unicast']);
      expect(two.received.every(({ bytes }) => bytes[50] === 8)).toBe(true);
      await sleep(30);
      const waited = b.readAside();
      // A unicast copy of a heartbeat must not overtake the multicast heartbeats before it, which would count as lost.
      expect(waited.map(({ via }) => via)).toEqual(['multicast', 'unicast']);
      for (const { bytes, from, waitedMs } of waited) {
        expect([patient.equals(bytes), from.port]).toEqual([true, a.port]);
        expect(waitedMs).toBeGreaterThanOrEqual(29);
        expect(waitedMs).toBeLessThan(5000);
      }
      expect(b.readAside()).toEqual([]);
      expect(two.received.length).toBe(2);
    } finally {
      a.close();
      b.close();
    }
  });

  test('bind their own port exclusively', async () => {
    const link = await Link.open({ link: 0, address: '127.0.0.1', port, ttl: 1, isLoopback: true }, collector().events);
    const other = createSocket({ type: 'udp4', reuseAddr: true });
    other.bind(link.port, '127.0.0.1');
    await expect(once(other, 'listening')).rejects.toMatchObject({ code: 'EADDRINUSE' });
    other.close();
    link.close();
  });

  test('report a missing address or an unconfigured group', async () => {
    const { events, failures } = collector();
    await expect(Link.open(options({ address: '192.0.2.1' }), events)).rejects.toMatchObject({ code: 'EADDRNOTAVAIL' });
    const link = await Link.open({ link: 0, address: '127.0.0.1', port, ttl: 1, isLoopback: true }, events);
    link.send([{ to: 'multicast', bytes: Buffer.from('x') }]);
    link.close();
    expect(failures).toEqual(['ENOGROUP']);
  });

  test('leak nothing if opening fails, so a retry succeeds', async () => {
    const { events } = collector();
    const sockets = (): number => process.getActiveResourcesInfo().filter((kind) => kind === 'UDPWrap').length;
    const other = createSocket('udp4').bind({ address: group, port, exclusive: true });
    await once(other, 'listening');
    await expect(Link.open(options({ isLoopback: false }), events)).rejects.toMatchObject({ code: 'EADDRINUSE' });
    await expect.poll(sockets).toBe(1);
    other.close();
    (await Link.open(options({ isLoopback: false }), events)).close();
    await expect.poll(sockets).toBe(0);
  });
});
