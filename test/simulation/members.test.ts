/** Nodes are added, removed and replaced. `npm run sim -- --members` runs random plans of this kind under faults. */
import { type Fault, planFor, quickLimits, run, shipped } from '@systole/simulator';
import { expect, test } from 'vitest';
import { plan } from './plan.ts';

type Command = Extract<Fault, { kind: 'operator' }>['command'];

const operator = (command: Command): Fault => ({ kind: 'operator', command });

const resources = [{ id: 'web0', kind: 'primitive', members: [], stickiness: 100, migrationThreshold: 0 } as const];

/** Runs the commands five seconds apart, and returns the transcript. */
function linesOf(spares: number, ...commands: readonly Command[]): readonly string[] {
  const faults = commands.map((command, index) => [3 + 5 * index, operator(command)] as const);
  const given = plan(faults, { spares, resources, noQuorumPolicy: 'stop' });
  const { violation, transcript } = run({ ...given, faultsMs: 3000 + 5000 * commands.length }, shipped);
  expect(violation).toBeUndefined();
  return transcript.lines();
}

test('a cluster grows from one node to three and back, and its service keeps running', () => {
  const lines = linesOf(
    2,
    { type: 'addMember', node: 2 },
    { type: 'addMember', node: 3, isTokenOld: true },
    { type: 'replaceMember', node: 2, exit: 'drain' },
    { type: 'removeMember', node: 3, exit: 'stop' },
    { type: 'startRemoved', node: 3, forMs: 30_000 },
    { type: 'removeMember', node: 2, exit: 'drain' },
  );
  const totals = lines.flatMap((line) => /n1 +quorum held: \d of (\d) votes/u.exec(line)?.[1] ?? []);
  expect(totals.filter((total, index) => total !== totals[index - 1])).toEqual(['1', '2', '3', '2', '1']);
  expect(lines.filter((line) => line.includes('agent start of web0'))).toHaveLength(1);
});

test('removing one of three nodes enables two-node mode', () => {
  const lines = linesOf(0, { type: 'removeMember', node: 3, exit: 'stop' });
  expect(lines).toContainEqual(expect.stringContaining('2 of 2 votes: one is enough with two_node'));
});

test.for([1, 2, 3, 4])('seed %i with member changes keeps every law', (seed) => {
  expect(run(planFor(seed, { ...quickLimits, isResized: true }), shipped).violation).toBeUndefined();
});

test.for([
  ['over Corosync', { hasCorosync: true }, 1, /with Corosync as the transport, change timing/],
  ['with a cluster file system', { hasLocks: true }, 4, /--drain: done/],
] as const)('member changes %s keep every law', ([, limits, seed, expected]) => {
  const { violation, transcript } = run(planFor(seed, { ...quickLimits, ...limits, isResized: true }), shipped);
  expect(violation).toBeUndefined();
  expect(transcript.lines().join('\n')).toMatch(expected);
});

test('a node without a vote does not end wait_for_all for a node that has restarted', () => {
  const faults = [
    [2, operator({ type: 'addMember', node: 3 })],
    [7, operator({ type: 'votes', node: 3, votes: 0 })],
    [11, { kind: 'crash', node: 2, forMs: 4000 }],
    [13, { kind: 'partition', side: [1], forMs: 10_000 }],
    [27, operator({ type: 'votes', node: 3, votes: 1 })],
    [31, { kind: 'replay' }],
  ] as const;
  const settings = { spares: 1, resources, fencing: false, quorum: 'twoNode' } as const;
  const { violation, transcript } = run(plan(faults, settings), shipped);
  expect(violation).toBeUndefined();
  const lines = transcript.lines(16_000, 23_000);
  expect(lines).toContainEqual(expect.stringContaining('run "systole quorum proceed" on n2'));
  expect(lines.filter((line) => /n[23] +quorum held/u.test(line))).toEqual([]);
});
