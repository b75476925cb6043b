/** Runs the volume agent's actions once for each call of a tool, and makes that call fail. New calls are covered automatically. */
import { expect, test } from 'vitest';
import { disconnected, type Machine, type Outcome, ownId, recordFor, useMachines } from './machine.ts';

const { primary, secondary, stopped } = useMachines();

interface Scenario {
  readonly prepare: () => Machine;
  readonly act: (node: Machine) => Outcome;
  /** What must hold after any failure. */
  readonly isSafe: (node: Machine, outcome: Outcome) => boolean;
  /** The goal that a repetition without the failure must reach, for an action that changes something in several steps. */
  readonly isDone?: (node: Machine) => boolean;
}

/** An action that must either reach its goal, or fail with a reason. */
const action = (name: string, prepare: Scenario['prepare'], isDone: (node: Machine) => boolean): Scenario => ({
  prepare,
  act: (node) => node.run(name),
  isSafe: (node, { code, reason }) => (code === 0 ? isDone(node) : reason !== undefined),
  isDone,
});

const isRecorded = (node: Machine): boolean => node.cluster.holder === 'n1';
const isServing = (node: Machine): boolean => node.drbd.role === 'Primary' && node.mountPoints.includes(node.directory);
const suspended = (): Machine => primary().set({ drbd: { ...disconnected, suspended: 'fencing' } });

function after(node: Machine, ...actions: readonly string[]): Machine {
  for (const name of actions) expect(node.run(name).code).toBe(0);
  return node;
}

const scenarios: Readonly<Record<string, Scenario>> = {
  'a start beside the recorded peer never offers a promotion': {
    prepare: () =>
      stopped()
        .set({ cluster: recordFor('n2') })
        .setDisk('sdb', { state: 'UpToDate' }),
    act: (node) => node.run('start'),
    isSafe: (node) =>
      node.score !== '100' && node.replication !== 'in-sync' && (node.drbd.up === '' || node.drbd.disk !== 'Diskless'),
  },
  'a promotion beside an outdated peer needs the record': {
    ...action('promote', () => secondary().set({ drbd: { ...disconnected, peerDisk: 'Outdated' } }), isServing),
    isSafe: (node, { code }) => (node.drbd.role !== 'Primary' || isRecorded(node)) && (code === 0) === isServing(node),
  },
  'a promotion against the record is refused': {
    prepare: () => secondary().set({ cluster: recordFor('n2') }),
    act: (node) => node.run('promote'),
    isSafe: (node, { code }) => code !== 0 && node.drbd.role === 'Secondary',
  },
  'the fence-peer handler succeeds only with the record': {
    prepare: suspended,
    act: (node) => node.handler('fence-peer'),
    isSafe: (node, { code }) => code !== 4 || isRecorded(node),
  },
  'a resynchronization begins only with the record': {
    prepare: () => primary().set({ drbd: { replication: 'WFBitMapS', peerDisk: 'Outdated' } }),
    act: (node) => node.handler('before-resync-source'),
    isSafe: (node, { code }) => code !== 0 || isRecorded(node),
  },
  'a monitor resumes writes only with the record': {
    prepare: suspended,
    act: (node) => node.run('monitor'),
    isSafe: (node) => node.drbd.suspended !== 'no' || isRecorded(node),
    isDone: (node) => node.drbd.suspended === 'no',
  },
  "a healthy primary fails its monitor only if DRBD's state is unreadable": {
    prepare: () => primary().advanceClock(31),
    act: (node) => node.run('monitor'),
    isSafe: (node, { code, reason }) =>
      node.score === '100' && (code === 8 || /cannot read the state/u.test(reason ?? '')),
  },
  'a stop succeeds only if DRBD is down': action(
    'stop',
    primary,
    (node) => node.drbd.up === '' && node.mountPoints.length === 0,
  ),
  'initialize can be repeated': action(
    'initialize',
    () => stopped().addDisk('sdb'),
    (node) => node.disk().id === ownId,
  ),
  'initialize never overwrites a file system': {
    prepare: () => stopped().addDisk('sdb', { fileSystem: 'xfs' }),
    act: (node) => node.run('initialize'),
    isSafe: (node, { code }) => code !== 0 && node.disk().id === '',
  },
  'format can be repeated': action(
    'format',
    () => after(stopped().addDisk('sdb'), 'initialize'),
    (node) => node.disk().state === 'Consistent' && node.disk().sectors === '131072' && node.mountPoints.length === 1,
  ),
  'format never overwrites a replicated copy': {
    prepare: stopped,
    act: (node) => node.run('format'),
    isSafe: (node, { code, calls }) => code !== 0 && !calls.join().includes('mkfs') && node.mountPoints.length === 0,
  },
  'erase can be repeated': {
    ...action('erase', stopped, (node) => node.disk().id === '' && node.disk().fileSystem === ''),
    isSafe: (node) => node.disk().id === ownId || node.disk().fileSystem === '',
  },
};

test.for(Object.entries(scenarios))('%s', ([, { prepare, act, isSafe, isDone }]) => {
  const original = prepare();
  const { calls } = act(original.copy());
  expect(calls).not.toEqual([]);
  const problems = calls.flatMap((call, index) => {
    // The rounds of a loop repeat the same calls.
    if (index !== calls.indexOf(call) && index !== calls.lastIndexOf(call)) return [];
    using node = original.copy().fail('*', { first: index + 1, last: index + 1 });
    const outcome = act(node);
    if (!isSafe(node, outcome)) return [`unsafe after exit code ${outcome.code}: ${call}`];
    if (isDone === undefined || isDone(node)) return [];
    act(node.clearHooks());
    return isDone(node) ? [] : [`not repaired by a repetition: ${call}`];
  });
  expect(problems).toEqual([]);
});
