import { expect, test } from 'vitest';
import { undoEpoch } from '../../src/history/undo-candidates.ts';

test('an undo of any commit of a procedure returns to the configuration before its first one', () => {
  const commits = [
    ['node standby n1'],
    ['service set web: changing web', 'first'],
    ['service set web: finishing', 'first'],
    ['service set web: changing web', 'second'],
    ['service remove web: stopping web'],
    ['service remove web: deleting web'],
  ] as const;
  const rows = commits.map(([command, runId], index) => ({
    version: { adminEpoch: 0, epoch: index + 1, updates: 0 },
    at: 0,
    user: 'root',
    command,
    ...(runId && { procedure: { runId, command: 'service set web' } }),
  }));
  expect(rows.map((_, index) => undoEpoch(rows, index))).toEqual([0, 1, 1, 3, 4, 4]);
});
