/** Agents learn that quorum was overridden, on whichever member the command was run. */
import { existsSync, mkdtempDisposableSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { QuorumOverrideRecorder } from '../../src/host/quorum-override.ts';

test('an override is recorded, and regular quorum is not', () => {
  using work = mkdtempDisposableSync(join(tmpdir(), 'systole-override-'));
  const file = join(work.path, 'quorum-overridden');
  const cluster = { hasQuorum: false, generation: 1 };
  const recorder = new QuorumOverrideRecorder({
    agentState: work.path,
    hasQuorum: () => cluster.hasQuorum,
    generation: () => cluster.generation,
    onError: (error) => expect.unreachable(String(error)),
  });
  const wasRecorded = (): boolean => {
    const exists = existsSync(file);
    rmSync(file, { force: true });
    return exists;
  };
  const turn = (hasQuorum: boolean, generation: number): boolean => {
    Object.assign(cluster, { hasQuorum, generation });
    recorder.afterTurn();
    return wasRecorded();
  };
  expect([turn(true, 1), turn(false, 1), turn(true, 2), turn(false, 2), turn(true, 2)]).toEqual([
    false,
    false,
    true,
    false,
    false,
  ]);

  const requests = (['cleanUp', 'quorumProceed', 'quorumForce'] as const).map((type) => {
    recorder.beforeRequest({ type });
    return wasRecorded();
  });
  expect(requests).toEqual([false, true, true]);
});
