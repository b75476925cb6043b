import { expect, test } from 'vitest';
import { endedOf, execute, VirtualHost } from './virtual-host.ts';

/** Runs a monitor of the promoted role once for each exit code, and returns what is reported. */
function reported(meta: Record<string, string>, ...codes: readonly number[]): readonly string[] {
  const host = new VirtualHost();
  host.give(execute('monitor', { intervalMs: 10_000, expectedExitCode: 8, meta }));
  return codes.flatMap((code) => {
    const ended = endedOf(host.finish('web', code));
    host.expire('lrm/interval/web/monitor_10000');
    return ended.map(({ record, hasSucceeded }) => `${record.exitCode} ${hasSucceeded ? 'ok' : 'failed'}`);
  });
}

const implied = { implied: 'true' };

test('an implied monitor accepts an agent that never reports the promoted role, and still detects its failure', () => {
  expect(reported(implied, 0, 0, 7)).toEqual(['8 ok', '7 failed']);
});

test('an implied monitor detects a demotion once the agent has reported the role', () => {
  expect(reported(implied, 0, 8, 0)).toEqual(['8 ok', '0 failed']);
});

test('a configured monitor requires the role', () => {
  expect(reported({}, 0)).toEqual(['0 failed']);
});
