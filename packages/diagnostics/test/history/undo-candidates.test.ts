import { type Origin } from '@systole/cib';
import { expect, test } from 'vitest';
import { commandRows, commandSpan, undoCandidates } from '../../src/history/undo-candidates.ts';

test('a procedure is listed once, and its undo returns to the configuration before its first commit', () => {
  const commits = [
    ['node standby n1'],
    ['service set web: changing web', 'first'],
    ['service set web: finishing', 'first'],
    ['service set web: changing web', 'second'],
    ['service remove web: stopping web'],
    ['service remove web: deleting web'],
  ] as const;
  const run = { runId: 'third', command: 'service remove web' };
  const removal: Origin = { type: 'service', verb: 'remove', service: 'web', run };
  const rows = commits.map(([command, runId], index) => ({
    version: { adminEpoch: 0, epoch: index + 1, updates: 0 },
    at: 0,
    user: 'root',
    command,
    ...(command.startsWith('service remove') && { origin: removal }),
    ...(runId && { procedure: { runId, command: 'service set web' } }),
  }));
  expect(commandRows(rows)).toMatchObject([
    { command: 'node standby n1', epochs: [1], undoEpoch: 0 },
    { command: 'service set web', epochs: [2, 3], undoEpoch: 1 },
    { command: 'service set web', epochs: [4], undoEpoch: 3 },
    { command: 'service remove web', epochs: [5, 6], undoEpoch: 4 },
  ]);
});

function originOf(command: string): Origin {
  if (command.startsWith('undo to ')) return { type: 'undo', epoch: Number(command.split(' ')[2]) };
  return command.startsWith('cibadmin') ? { type: 'cibadmin', action: 'create' } : { type: 'other' };
}

/** Each commit is `COMMAND`, `COMMAND/USER` or `COMMAND/USER/RUN`. The first has epoch 1. */
const candidatesOf = (...commits: readonly string[]) => [
  ...undoCandidates(
    ['init', ...commits].map((commit, index) => {
      const [command = '', user = 'root', runId] = commit.split('/');
      const version = { adminEpoch: 0, epoch: index + 1, updates: 0 };
      return {
        version,
        at: 0,
        user,
        command,
        origin: originOf(command),
        ...(runId === undefined ? {} : { procedure: { runId, command: runId } }),
      };
    }),
  ),
];

test('commands that were undone are skipped, unless the target of the undo is unknown', () => {
  const commands = (undo: string) => candidatesOf('a', 'b', undo, 'c').map(({ command }) => command);
  expect(commands('undo to 2')).toEqual(['c', 'a']);
  for (const undo of ['undo to 4', 'undo to 99']) expect(commands(undo)).toEqual(['c', undo, 'b', 'a']);
});

test('changes by the cluster, the ticket manager and agents are automatic', () => {
  const candidates = candidatesOf('a', 'b/systole', 'c/sites', 'cibadmin -C').toReversed();
  expect(candidates.map(({ isAutomatic }) => isAutomatic)).toEqual([false, true, true, true]);
});

test("a run includes automatic changes between its commits, but is split by an operator's", () => {
  expect(candidatesOf('a', 'one/root/run', 'b/systole', 'two/root/run')).toMatchObject([
    { command: 'run', epochBefore: 2, originsSince: { length: 3 }, isInterleaved: false },
    { command: 'a', epochBefore: 1, isInterleaved: false },
  ]);
  expect(candidatesOf('one/root/run', 'b', 'two/root/run')[0]).toMatchObject({ epochBefore: 3, isInterleaved: true });
});

test('the origin of a commit counts, and not its text', () => {
  const run = { runId: 'a', command: 'service remove web' };
  const origins: readonly Origin[] = [
    { type: 'other' },
    { type: 'other' },
    { type: 'undo', epoch: 1 },
    { type: 'service', verb: 'remove', service: 'web', run },
    { type: 'attribute', name: 'position' },
    { type: 'service', verb: 'remove', service: 'web', run },
    { type: 'other' },
  ];
  const rows = origins.map((origin, index) => {
    const version = { adminEpoch: 0, epoch: index + 1, updates: 0 };
    return { version, at: 0, user: 'root', command: 'cibadmin --create', origin };
  });
  expect([...undoCandidates(rows)]).toMatchObject([
    { epochBefore: 6, isAutomatic: false },
    { epochBefore: 3, isAutomatic: false, command: run.command },
  ]);
});

test('a command spans all commits of its procedure, unless another command has come between them', () => {
  const rowsOf = (...runs: readonly string[]) =>
    runs.map((runId, index) => ({
      version: { adminEpoch: 0, epoch: index + 1, updates: 0 },
      at: 0,
      user: 'root',
      procedure: { runId, command: runId },
    }));
  const span = commandSpan(rowsOf('a', 'b', 'b', 'c'), 2);
  expect(span).toMatchObject({ before: 1, after: 3, later: [{ procedure: { runId: 'c' } }] });
  expect(() => commandSpan(rowsOf('a', 'b', 'c', 'b'), 4)).toThrow('overlapped with another change');
});

test('a command that was rolled back is one entry without an undo, even if another came between its commits', () => {
  const outcome = { runId: 'a', kind: 'service-set', result: 'rolledBack' } as const;
  const rows = ['a', 'b', 'a'].map((runId, index) => ({
    version: { adminEpoch: 0, epoch: index + 1, updates: 0 },
    at: 0,
    user: 'root',
    procedure: { runId, command: runId },
    ...(index === 2 && { outcome }),
  }));
  expect(commandRows(rows)).toMatchObject([
    { command: 'b' },
    { command: 'a', epochs: [1, 3], outcome, whyNoUndo: 'the rollback has left nothing to undo' },
  ]);
});
