/** The cause of a fencing remains known after the node has rebooted and lost its own state. */
import type { OperationRecord } from '@systole/cib';
import { expect, test } from 'vitest';
import { notedCause } from '../src/index.ts';
import { causeNote, fencingCause } from '../src/status/fencing-causes.ts';
import { withAttributes } from '../src/status/node-state.ts';
import { action, Bus, transition } from './bus.ts';

const agent = { class: 'ocf', provider: 'systole', type: 'dummy' } as const;
const failed = (operation: string, callId: number): OperationRecord => ({
  id: 'db_last_failure_0',
  operation,
  intervalMs: 0,
  callId,
  exitCode: 1,
  status: 2,
});

/** Alpha is the DC and fences gamma in its next transition. `prepare` runs before that. */
function fencing(prepare: (bus: Bus) => void): Bus {
  const bus = new Bus();
  for (const name of ['alpha', 'beta', 'gamma']) bus.add(name);
  bus.view(['alpha', 'beta', 'gamma']);
  prepare(bus);
  const fence = { ...action('gamma', 'reboot'), kind: 'fence' as const, reason: 'it was asked for' };
  let plans = 0;
  bus.plan = () => transition(plans++ === 0 ? [fence] : []);
  bus.setOption('alpha', 'r1', 'cluster-name', 'x');
  bus.run();
  return bus;
}

test.each([
  [
    'a stop failed',
    (bus: Bus) => {
      const history = [
        { id: 'db', agent, operations: [failed('stop', 4)] },
        { id: 'www', agent, operations: [{ ...failed('monitor', 9), id: 'www_last_failure_0' }] },
        {
          id: 'cache',
          agent,
          operations: [{ ...failed('stop', 7), id: 'cache_last_failure_0', exitReason: 'refused to stop: no space' }],
        },
      ];
      bus.say('gamma', { type: 'join', incarnation: bus.node('gamma').incarnation, attributes: {}, history });
      bus.run();
    },
    'the stop of db failed: timed out',
  ],
  ['it was lost', (bus: Bus) => bus.view(['alpha', 'beta']), 'it was lost without shutting down'],
  ['the policy engine gave a reason', () => undefined, 'it was asked for'],
])('the remaining members report that %s', (_, prepare, cause) => {
  const bus = fencing(prepare);
  expect(bus.reports('alpha', 'fencing.requested')[0]?.text).toBe(`fencing gamma (reboot): ${cause}`);
  const at = 1_700_000_000_000;
  expect(notedCause(bus.cib('beta'), 'gamma', at + 1000)).toBe(cause);
  expect(notedCause(bus.cib('beta'), 'gamma', at + 3_600_000)).toBeUndefined();
  expect(notedCause(bus.cib('beta'), 'beta', at)).toBeUndefined();
});

test('the next DC knows why its predecessor was fenced, not only that it was lost', () => {
  const bus = fencing(() => undefined);
  bus.view(['alpha', 'beta']);
  const at = 1_700_000_000_000;
  expect(fencingCause(bus.cib('beta'), 'gamma', at + 1000).text).toBe('it was asked for');
  expect(fencingCause(bus.cib('beta'), 'gamma', at + 3_600_000).text).toContain('it was lost');
  // The node's history has no failure, so a noted one belongs to an earlier fencing.
  const stale = causeNote('gamma', { text: 'any words', isFailure: true }, at);
  const noted = ['alpha', 'beta'].reduce((cib, node) => withAttributes(cib, node, stale), bus.cib('beta'));
  expect(fencingCause(noted, 'gamma', at + 1000).text).toContain('it was lost');
});
