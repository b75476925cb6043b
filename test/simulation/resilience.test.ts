/** Each prediction of the resilience analysis is compared with what the simulated cluster does when that node loses power. */
import { strandedServices } from '@systole/diagnostics/decision/stranded-services';
import type { Epoch, Instant } from '@systole/kernel';
import { type ClusterNode, createNode } from '@systole/node';
import { type ClusterSettings, type Fault, run, shipped } from '@systole/simulator';
import { quorumOn } from '@systole/status/disk-problems';
import { quorumReport } from '@systole/status/messaging-facts';
import type { LossFacts } from '@systole/status/resilience/loss-facts';
import { analyzeLosses } from '@systole/status/resilience/losses';
import { readCib } from '@systole/status/status-report';
import { describe, expect, test } from 'vitest';

const [setUpAt, lossAt, endAt] = [2000, 25_000, 55_000];
const service = { members: [], stickiness: 100, migrationThreshold: 1 };
const base: ClusterSettings = {
  nodes: 3,
  links: 1,
  multicast: true,
  fencing: true,
  noQuorumPolicy: 'stop',
  quorum: 'majority',
  resources: [
    { ...service, id: 'web', kind: 'primitive', prefers: 1 },
    { ...service, id: 'app', kind: 'primitive', with: 'web' },
    { ...service, id: 'db', kind: 'promotable' },
  ],
  loadMs: 0,
  isSealed: false,
};

const stopped = (node: number): Fault => ({ kind: 'leave', node, forMs: endAt });
const standby = (node: number): Fault => ({ kind: 'operator', command: { type: 'standby', node } });
const two = { nodes: 2, quorum: 'twoNode', fenceDelay: 'first' } as const;

/** The name, the settings, what happens first, and the nodes whose loss is fatal. */
const cases: readonly (readonly [string, Partial<ClusterSettings>, readonly Fault[], readonly string[]])[] = [
  ['three healthy nodes', {}, [], []],
  ['three nodes, one stopped', {}, [stopped(3)], ['n1', 'n2']],
  ['three nodes, one stopped, ignoring quorum', { noQuorumPolicy: 'ignore' }, [stopped(3)], []],
  ['three nodes, two in standby', {}, [standby(2), standby(3)], ['n1']],
  ['three nodes with watchdogs only', { watchdog: true }, [], []],
  ['two nodes without two-node mode', { nodes: 2 }, [], ['n1', 'n2']],
  ['two nodes in two-node mode', two, [], []],
  ['two nodes with a tie breaker', { nodes: 2, quorum: 'tieBreaker' }, [], ['n2']],
  ['two nodes with an arbiter', { nodes: 2, quorum: 'arbiter' }, [], []],
  [
    'two nodes whose arbiter is down',
    { nodes: 2, quorum: 'arbiter' },
    [{ kind: 'arbiterDown', forMs: endAt }],
    ['n1', 'n2'],
  ],
  ['two nodes with a disk witness', { nodes: 2, quorum: 'arbiter', witness: 'disk' }, [], []],
  ['two nodes, one in standby', two, [standby(2)], ['n1']],
  [
    'two nodes in maintenance mode',
    two,
    [{ kind: 'operator', command: { type: 'maintenance', isOn: true } }],
    ['n1', 'n2'],
  ],
];

/** Returns the last facts that the lost node knew, and whether everything that ran before runs again. */
function lose(lost: number, settings: ClusterSettings, first: readonly Fault[]) {
  let facts: (() => LossFacts) | undefined;
  let hasLostPower = false;
  const makeNode: typeof shipped.makeNode = (start) => {
    const node = createNode(start);
    if (node.self !== `n${lost}` || hasLostPower) return node;
    hasLostPower = true;
    let [last, at] = [start.now, start.ports.wallClock()];
    const step = node.step.bind(node);
    node.step = (input, now) => {
      [last, at] = [now, start.ports.wallClock()];
      return step(input, now);
    };
    facts = () =>
      factsOf(
        node,
        last,
        at,
        quorumOn(node, () => last),
      );
    return node;
  };
  const entries = [
    ...first.map((fault) => ({ at: setUpAt, fault })),
    { at: lossAt, fault: { kind: 'power', node: lost, forMs: endAt } as const },
  ];
  const { transcript } = run({ seed: 1, settings, faultsMs: endAt, entries }, { ...shipped, makeNode });
  const lines = transcript.lines();
  const before = rolesIn(
    lines.slice(
      0,
      lines.findIndex((line) => line.includes('FAULT power')),
    ),
  );
  const after = rolesIn(
    lines.slice(
      0,
      lines.findIndex((line) => line.includes('QUIET')),
    ),
  );
  return { facts: facts?.(), isSurvived: before.size > 0 && before.isSubsetOf(after) };
}

/** The roles that are really active at the end of these lines, such as `web started` or `db-p promoted`. */
function rolesIn(lines: readonly string[]): Set<string> {
  const states = new Map<string, string>();
  for (const line of lines) {
    const [, node, resource, state] = /s {2}(\S+) +(\S+): \w+ → (\w+)/.exec(line) ?? [];
    if (state !== undefined) states.set(`${node} ${resource}`, `${resource} ${state}`);
  }
  const running = [...states.values()].filter((state) => /(started|promoted)$/.test(state));
  return new Set(running.flatMap((state) => [state, state.replace('promoted', 'started')]));
}

function factsOf(node: ClusterNode, now: Instant, at: Epoch, isQuorum: LossFacts['isQuorum']): LossFacts {
  const reading = readCib(node.cib, { isQuorate: true, dc: node.controller.state.dc, at, timeZone: 'UTC' });
  const quorum = quorumReport({ state: 'held', reason: '' }, node.messagingStatus(now), node.quorumSettings, now);
  return {
    cib: reading.cib,
    report: { ...reading, quorum },
    links: [0],
    readiness: new Map(),
    votes: {},
    membersByAge: node.controller.state.members.map(({ name }) => name),
    isQuorum,
    at,
    timeZone: 'UTC',
  };
}

describe.for(cases)('%s', ([, changes, first, fatal]) => {
  test.for([1, 2])('the prediction for the loss of n%i comes true', async (lost) => {
    const { facts, isSurvived } = lose(lost, { ...base, ...changes }, first);
    if (facts === undefined) throw new Error('the node never started');
    const losses = await analyzeLosses(facts, (cib, node) =>
      Promise.resolve(strandedServices(cib, node, { now: facts.at, timeZone: 'UTC' })),
    );

    expect(losses.find(({ name }) => name === `n${lost}`)?.isSurvived).toBe(isSurvived);
    expect(isSurvived).toBe(!fatal.includes(`n${lost}`));
  });
});
