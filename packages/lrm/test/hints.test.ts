import type { Instant } from '@systole/kernel';
import { describe, expect, test } from 'vitest';
import { hintWaitMs, noHints, noteFalse, noteFollowed, noteTrue } from '../src/hint-history.ts';
import type { Hint, WatchResource } from '../src/index.ts';
import { endedOf, execute, VirtualHost } from './virtual-host.ts';

const every10s = { intervalMs: 10_000 } as const;
const died: Hint = { type: 'hint', resource: 'web', what: 'process web (7) ended' };
const intervalTimer = 'lrm/interval/web/monitor_10000';

/** `web` runs and is monitored every 10 s. */
function running(): VirtualHost {
  const host = new VirtualHost();
  host.give(execute('start', { parameters: { ip: '10.0.0.5' } }));
  host.finish('web', 0);
  host.give(execute('monitor', every10s));
  host.finish('web', 0);
  return host;
}

const watched = (host: VirtualHost): readonly WatchResource[] =>
  host.effects.filter((effect) => effect.type === 'watchResource');

describe('a hint that part of a resource has exited', () => {
  test('triggers an early monitor, whose result includes the hint', () => {
    const host = running();
    host.give(died);
    expect(host.agents).toEqual(['web monitor']);
    host.now += 30;
    const [failure] = endedOf(host.finish('web', 7));
    expect(failure?.hasSucceeded).toBe(false);
    expect(failure?.record.exitReason).toBe('process web (7) ended');
  });

  test('causes no failure if the monitor finds the resource running, and refreshes the watch', () => {
    const host = running();
    const before = watched(host).length;
    host.give(died);
    expect(endedOf(host.finish('web', 0))).toEqual([]);
    expect(watched(host)).toHaveLength(before + 1);
    expect(host.timers.has(intervalTimer)).toBe(true);
  });

  test("is reported alongside the agent's exit reason", () => {
    const host = running();
    host.give(died);
    const [failure] = endedOf(host.finish('web', 1, { stderr: 'ocf-exit-reason:no answer on port 80' }));
    expect(failure?.record.exitReason).toMatch(/^no answer on port 80; process web \(7\) ended$/);
  });

  test('triggers another monitor if one is already running, because it may have checked too early', () => {
    const host = running();
    host.expire(intervalTimer);
    host.give(died);
    expect(host.agents).toEqual(['web monitor']);
    host.finish('web', 0);
    expect(host.agents).toEqual(['web monitor']);
    host.finish('web', 7);
    expect(host.agents).toEqual([]);
  });

  test('gives the reason for which the cluster has killed the resource, until its next start', () => {
    const host = running();
    host.give({ ...died, what: 'its lease has expired', isCause: true }, died);
    expect(endedOf(host.finish('web', 7))[0]?.record.exitReason).toBe('its lease has expired');
    for (const request of [execute('stop'), execute('start'), execute('monitor', every10s)]) {
      host.give(request);
      host.finish('web', 0);
    }
    host.give(died);
    expect(endedOf(host.finish('web', 7))[0]?.record.exitReason).toBe(died.what);
  });

  test('explains a failure that the running monitor finds', () => {
    const host = running();
    host.expire(intervalTimer);
    host.now += 5;
    host.give(died);
    const [failure] = endedOf(host.finish('web', 7));
    expect(failure?.record.exitReason).toBe('process web (7) ended');
    expect(host.agents).toEqual([]);
  });

  test('waits for a running operation', () => {
    const host = running();
    host.give(execute('notify'), died);
    expect(host.agents).toEqual(['web notify']);
    host.finish('web', 0);
    expect(host.agents).toEqual(['web monitor']);
  });

  test.each([
    ['is being stopped', (host: VirtualHost) => host.give(execute('stop'))],
    [
      'is in maintenance',
      (host: VirtualHost) => host.give({ type: 'cancel', resource: 'web', operation: 'monitor', intervalMs: 10_000 }),
    ],
  ])('is ignored if the resource %s', (_, before) => {
    const host = running();
    before(host);
    const { agents } = host;
    expect(host.give(died)).toEqual([]);
    expect(host.agents).toEqual(agents);
  });

  test('is discarded by a stop', () => {
    const host = running();
    host.give(died);
    host.finish('web', 0);
    host.give(died); // delayed, because the previous hint was false
    host.give(execute('stop'));
    host.finish('web', 0);
    host.give(execute('start'));
    host.finish('web', 0);
    host.give(execute('monitor', every10s));
    const [failure] = endedOf(host.finish('web', 7));
    expect(failure?.record.exitReason).toBeUndefined();
  });

  test('is delayed after a false hint, and merged with the regular monitor if that comes first', () => {
    const host = running();
    host.give(died);
    host.finish('web', 0);
    host.give(died);
    expect(host.agents).toEqual([]);
    expect(host.timers.get('lrm/hint/web')).toBe(20_000);
    host.now += 10_000;
    host.expire(intervalTimer);
    expect(host.timers.has('lrm/hint/web')).toBe(false);
    const [failure] = endedOf(host.finish('web', 7));
    expect(failure?.record.exitReason).toBe('process web (7) ended 10 s earlier');
  });

  test('triggers the monitor with the shortest interval', () => {
    const host = running();
    host.give(execute('monitor', { intervalMs: 60_000, parameters: { OCF_CHECK_LEVEL: '20' } }));
    host.finish('web', 0);
    host.give(died);
    expect(host.processOf('web').environment['OCF_RESKEY_CRM_meta_interval']).toBe('10000');
  });
});

describe('the hint rate limit', () => {
  const at = (seconds: number): Instant => (1_000_000 + 1000 * seconds) as Instant;

  test('allows a burst of ten and then one per six seconds, to prevent a restart loop', () => {
    let history = noHints;
    for (let count = 0; count < 10; count += 1) {
      expect(hintWaitMs(history, at(0))).toBe(0);
      history = noteTrue(noteFollowed(history, at(0)));
    }
    expect(hintWaitMs(history, at(0))).toBe(6000);
    expect(hintWaitMs(history, at(5))).toBe(1000);
    history = noteTrue(noteFollowed(history, at(6)));
    expect(hintWaitMs(history, at(6))).toBe(6000);
    expect(hintWaitMs(history, at(60))).toBe(0);
  });

  test('backs off up to an hour while hints are false, and resets after a true one', () => {
    let history = noHints;
    const waits = [0, 10, 20, 30, 40, 50, 60].map((second) => {
      history = noteFalse(noteFollowed(history, at(second)));
      return hintWaitMs(history, at(second)) / 1000;
    });
    expect(waits).toEqual([20, 80, 320, 1280, 3600, 3600, 3600]);
    expect(hintWaitMs(noteTrue(history), at(120))).toBe(0);
    // The backoff expires, so a service that is restarted by hand every few weeks is not penalised.
    expect(hintWaitMs(noteFalse(noteFollowed(history, at(7000))), at(7000))).toBe(20_000);
  });
});

describe("a resource's components", () => {
  test('are watched once it runs: processes by their mark, and whatever its parameters name', () => {
    const host = running();
    const { mark } = host.disk.get('web') ?? {};
    expect(mark).toBe(1);
    expect(watched(host)[0]).toEqual({
      type: 'watchResource',
      resource: 'web',
      mark,
      program: '/usr/lib/ocf/resource.d/test/Dummy',
      values: ['10.0.0.5'],
    });
    host.give(execute('start', { resource: 'db', agent: { class: 'systemd', type: 'db' } }));
    expect(host.processOf('db').mark).toBe(2);
    host.finish('db', 0);
    expect(watched(host).at(-1)).toMatchObject({ resource: 'db', mark: 2, unit: 'db.service' });
  });

  test('are found again after a daemon restart', () => {
    const host = running();
    const next = new VirtualHost();
    next.give({ type: 'restore', saved: [...host.disk.values()], survivors: [], hasRebooted: false });
    expect(next.processOf('web').mark).toBe(1);
    next.finish('web', 0);
    expect(watched(next)).toMatchObject([{ resource: 'web', mark: 1 }]);
    next.give(died);
    expect(next.agents).toEqual(['web monitor']);
  });

  test('are not searched for if the resource is stopped or unchanged', () => {
    const host = running();
    const before = watched(host).length;
    host.expire(intervalTimer);
    host.finish('web', 0);
    host.give(execute('stop'));
    host.finish('web', 0);
    host.give(execute('monitor'));
    host.finish('web', 7);
    expect(watched(host)).toHaveLength(before);
  });
});
