import { expect, test } from 'vitest';
import { endedOf, execute, VirtualHost } from './virtual-host.ts';

const intervalTimer = 'lrm/interval/web/monitor_10000';

/** `web` is running, and its second monitor has begun. */
function monitoring(meta: Record<string, string> = { self_healing: 'true' }): VirtualHost {
  const host = new VirtualHost();
  host.give(execute('start'));
  host.finish('web', 0);
  host.give(execute('monitor', { intervalMs: 10_000, meta }));
  host.finish('web', 0);
  host.expire(intervalTimer);
  return host;
}

test('an ambiguous failure that the next check does not repeat is never reported', () => {
  const host = monitoring();
  for (const code of [1, 1, 9, 6]) {
    expect(endedOf(host.finish('web', code))).toEqual([]);
    expect(endedOf(host.finish('web', 0))).toEqual([]);
    host.expire(intervalTimer);
  }
});

test('a confirmed failure is reported once, and then checked at the usual interval', () => {
  const host = monitoring();
  host.finish('web', 1);
  expect(endedOf(host.finish('web', 1))).toMatchObject([{ hasSucceeded: false }]);
  host.expire(intervalTimer);
  expect(endedOf(host.finish('web', 1))).toEqual([]);
  expect(host.agents).toEqual([]);
});

test('"not running" is reported immediately, as is any failure without self-healing', () => {
  expect(endedOf(monitoring().finish('web', 7))).toMatchObject([{ hasSucceeded: false }]);
  expect(endedOf(monitoring({}).finish('web', 1))).toMatchObject([{ hasSucceeded: false }]);
});
