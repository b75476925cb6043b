import {
  type Cib,
  type Clone,
  emptyCib,
  healthName,
  type NodeState,
  type OperationRecord,
  reasonCodeName,
  reasonCodes,
} from '@systole/cib';
import { epoch } from '@systole/kernel';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { isFailureShared } from '../src/routing/shared-failure.ts';

const nowS = 1_800_000_000;
const agent = { class: 'systemd', type: 'nginx' };
const parts = { agent, meta: [], parameters: [], utilization: [], operations: { list: [] } };

function record(
  id: string,
  operation: string,
  callId: number,
  agoS: number,
  more: Partial<OperationRecord> = {},
): OperationRecord {
  const intervalMs = operation === 'monitor' ? 2000 : 0;
  return {
    id: `web_${id}`,
    key: '',
    operation,
    intervalMs,
    callId,
    exitCode: 0,
    status: 0,
    lastChange: nowS - agoS,
    ...more,
  };
}

const start = record('last_0', 'start', 1, 900);
const monitor = (agoS: number, more?: Partial<OperationRecord>) => record('monitor_2000', 'monitor', 2, agoS, more);
const marked = (health: string, code: string = reasonCodes.checkFailed) => ({
  other: { [healthName]: health, [reasonCodeName]: code },
});
const failure = (agoS: number) =>
  record('last_failure_0', 'monitor', 2, agoS, { exitCode: 1, other: { [reasonCodeName]: reasonCodes.checkFailed } });
const stop = record('last_0', 'stop', 3, 1);

const histories = {
  passing: [start, monitor(900)],
  justPassing: [start, monitor(3)],
  failing: [start, monitor(12, marked('failing'))],
  hung: [start, monitor(12, marked('failing', reasonCodes.checkTimedOut))],
  failed: [start, monitor(12, marked('failing')), failure(1)],
  restarting: [failure(2), stop],
  unhealthy: [failure(4000), record('last_0', 'start', 4, 3990, marked('unhealthy'))],
  stopped: [stop],
  stopping: [start, monitor(12, marked('failing')), record('last_0', 'stop', 3, 1, { status: -1 })],
  failedLongAgo: [failure(4000), stop],
};
type State = keyof typeof histories;

/** Whether the instance on node number `self` is left running. The address is on node number `holder`. */
function isSpared(states: readonly State[], self: number, holder: number, meta: Clone['meta'] = []): boolean {
  const nodes = states.map((state, index): NodeState => ({
    id: String(index),
    name: `n${index}`,
    inCluster: 'true',
    transientAttributes: [],
    history: [
      { id: 'web', agent, operations: histories[state] },
      { id: 'ip', agent, operations: [index === holder ? start : stop] },
    ],
  }));
  const cib: Cib = {
    ...emptyCib,
    configuration: {
      ...emptyCib.configuration,
      resources: [
        { kind: 'clone', id: 'webs', meta, parameters: [], member: { kind: 'primitive', id: 'web', ...parts } },
        { kind: 'primitive', id: 'ip', ...parts },
      ],
      constraints: [{ kind: 'colocation', id: 'follows', dependent: 'ip', primary: 'webs' }],
    },
    status: { ...emptyCib.status, nodes },
  };
  const own = { resource: 'web', since: epoch((nowS - 12) * 1000), hasTimedOut: states[self] === 'hung' };
  return isFailureShared(cib, `n${self}`, own, nowS * 1000);
}

test.for([
  [['failing'], true],
  [['failed'], true],
  [['restarting'], true],
  [['unhealthy'], true],
  [['justPassing'], true],
  [[], false],
  [['passing'], false],
  [['stopped'], false],
  [['stopping'], false],
  [['failedLongAgo'], false],
  [['hung'], false],
  [['restarting', 'passing'], false],
] as const)('the failing instance with the address, beside %j, is left running: %s', ([others, expected]) => {
  expect(isSpared(['failing', ...others], 0, 0)).toBe(expected);
});

test('an instance that hangs is restarted although the others have an error that a restart did not fix', () => {
  expect(isSpared(['hung', 'unhealthy', 'failing'], 0, 0)).toBe(false);
});

test('a promotable clone is not spared', () => {
  expect(isSpared(['failing', 'failing'], 0, 0, [{ pairs: [{ name: 'promotable', value: 'true' }] }])).toBe(false);
});

test('if all instances fail alike, exactly one is restarted, and it does not have the address', async () => {
  await fc.assert(
    fc.property(
      fc.integer({ min: 2, max: 8 }),
      fc.nat(),
      fc.constantFrom<State>('failing', 'hung'),
      (count, choice, state) => {
        const states = Array.from({ length: count }, () => state);
        const restarted = [...states.keys()].filter((self) => !isSpared(states, self, choice % count));

        expect(restarted).toHaveLength(1);
        expect(restarted).not.toContain(choice % count);
      },
    ),
    { seed: 1 },
  );
});
