import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { afterEach, describe, expect, test, vi } from 'vitest';
import { type LinkMonitorEvents, LinkMonitor } from '../../../src/host/messaging/link-monitor.ts';
import type { LinkSockets } from '../../../src/host/messaging/udp.ts';

const open: { close(): unknown }[] = [];
afterEach(async () => {
  for (const each of open.splice(0)) await each.close();
});

const link = (id: number, more: Partial<LinkSockets> = {}): LinkSockets => ({
  link: id,
  address: '127.0.0.1',
  port: 5405,
  ttl: 1,
  isLoopback: true,
  ...more,
});

function keeper(hasNetworkChanged?: () => boolean): {
  readonly linkMonitor: LinkMonitor;
  readonly changes: string[];
  readonly problems: string[];
} {
  const changes: string[] = [];
  const problems: string[] = [];
  const events: LinkMonitorEvents = {
    received: () => undefined,
    failed: () => undefined,
    changed: (id, up) => changes.push(`${id} ${up ? 'up' : 'down'}`),
    problem: (text) => problems.push(text),
  };
  const made = new LinkMonitor(events, hasNetworkChanged);
  open.push(made);
  return { linkMonitor: made, changes, problems };
}

describe('link sockets', () => {
  test('are opened if the address exists, and otherwise once it appears', async () => {
    const { linkMonitor: kept, changes, problems } = keeper();
    await kept.configure([link(0), link(1, { address: '192.0.2.1' }), link(2, { address: '', interface: 'nowhere0' })]);
    expect(changes).toEqual(['0 up', '1 down', '2 down']);
    expect(problems).toEqual([
      'link 1 is down: 192.0.2.1 is not on this machine',
      'link 2 is down: nowhere0 is not on this machine',
    ]);
    expect([0, 1, 2].map((id) => kept.isWaiting(id))).toEqual([false, true, true]);
    kept.check();
    await kept.configure([link(0), link(1, { address: '192.0.2.1' })]);
    expect(problems).toHaveLength(2); // reported only once
  });

  test('use the current address of an interface', async () => {
    const { linkMonitor: kept, changes } = keeper();
    await kept.configure([link(3, { address: '', interface: 'lo' })]);
    expect(changes).toEqual(['3 up']);
  });

  test('that another program has bound are reported, and opened once they are free', async () => {
    const other = createSocket('udp4').bind({ address: '127.0.0.1', port: 0, exclusive: true });
    await once(other, 'listening');
    const { port } = other.address();
    const { linkMonitor: kept, changes, problems } = keeper(() => false);
    await kept.configure([link(0, { port, isLoopback: false })]);
    expect(problems.join()).toContain('EADDRINUSE');
    expect(kept.isWaiting(0)).toBe(false);
    other.close();
    await once(other, 'close');
    kept.checkIfNeeded(true);
    await vi.waitFor(() => expect(changes).toEqual(['0 down', '0 up']), 3000);
  });

  test('that are all open are checked only after a network change, or if there are no network events', async () => {
    const looks = [];
    for (const hasNetworkChanged of [() => false, () => true, undefined]) {
      const { linkMonitor: kept } = keeper(hasNetworkChanged);
      await kept.configure([link(0)]);
      const look = vi.spyOn(kept, 'check');
      kept.checkIfNeeded(true);
      looks.push(look.mock.calls.length);
    }
    expect(looks).toEqual([0, 1, 1]);
  });

  test('are checked between the periodic checks only if one is down and the network has changed', async () => {
    const looks = [];
    for (const [address, hasChanged] of [
      ['192.0.2.1', true],
      ['192.0.2.1', false],
      ['127.0.0.1', true],
    ] as const) {
      const { linkMonitor: kept } = keeper(() => hasChanged);
      await kept.configure([link(0, { address })]);
      const look = vi.spyOn(kept, 'check');
      kept.checkIfNeeded(false);
      looks.push(look.mock.calls.length);
    }
    expect(looks).toEqual([1, 0, 0]);
  });

  test('can be added, moved and removed at runtime', async () => {
    const { linkMonitor: kept, changes } = keeper();
    await kept.configure([link(0)]);
    await kept.configure([link(0), link(1)]);
    await kept.configure([link(0), link(1, { address: '127.0.0.2' })]);
    expect(changes).toEqual(['0 up', '1 up', '1 up']);
    await kept.configure([link(1, { address: '127.0.0.2' })]);
    expect(kept.problems.size).toBe(0);
  });
});
