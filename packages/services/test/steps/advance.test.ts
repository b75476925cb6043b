/** The rules that all driven procedures share, shown with a change of a stopped service and with a removal. */
import { type Cib, diff, type Procedure, withProcedure } from '@systole/cib';
import { newProcedure, type Progress, progressOf, withProgress } from '@systole/procedures/driven-record';
import { actionAt, advance, type Next, type Report } from '@systole/procedures/driven/advance';
import { withData } from '@systole/procedures/record';
import { stateOf } from '@systole/procedures/services';
import { describe, expect, test } from 'vitest';
import { without } from '../../../procedures/test/lost-node-support.ts';
import { cluster, edited, fence, present } from '../../../status/test/resilience-support.ts';
import { kinds } from '../../src/steps/kinds.ts';
import type { ServiceChange, ServiceRemoval } from '../../src/steps/steps.ts';

const base = cluster([fence, 'primitive wiki systemd:wiki']);
const changed = edited(base, ['configure primitive marker ocf:heartbeat:Dummy']);
/** Its steps are a check, an edit, and a task on n2 that is past the point of no return. */
const change: ServiceChange = {
  name: 'wiki',
  change: diff(base, changed),
  outside: [],
  guard: { name: 'wiki', directories: ['/srv/wiki'], units: ['wiki.service'], nodes: ['n2'] },
};
/** Its steps are an edit, a wait for a stop that never happens here, and the deletion. */
const removal: ServiceRemoval = {
  name: 'wiki',
  stop: diff(base, edited(base, ['resource stop wiki'])),
  ids: ['wiki'],
  timeoutMs: 100_000,
};

function begun(kind: string, input: unknown): Cib {
  const author = { runId: 'a', user: 'root', holder: 'n1' };
  return withProcedure(base, newProcedure({ kind, node: 'n1', command: kind, input }, author, present.now));
}

const procedureIn = ({ status }: Cib): Procedure => status.procedure ?? expect.unreachable();
const progressIn = (cib: Cib): Progress => progressOf(procedureIn(cib)) ?? expect.unreachable();
const cancelled = (cib: Cib): Cib =>
  withProcedure(cib, withProgress(procedureIn(cib), { ...progressIn(cib), isCancelled: true }));

function next(cib: Cib, self: string, report?: Report, afterMs = 0): Next | undefined {
  const now = { ...present, now: present.now + afterMs };
  return advance(
    { cib, present: now, remaining: [], addressOf: (node) => node },
    { kinds, self, runId: 'a', report, lasted: () => 0 },
  );
}

/** Commits the moves of one node until it waits or starts a task. */
function driven(cib: Cib, self = 'n1', report?: Report, afterMs = 0): Cib {
  const move = next(cib, self, report, afterMs);
  return move !== undefined && 'cib' in move ? driven(move.cib, self, report, afterMs) : cib;
}

describe('a task', () => {
  const waiting = driven(begun('service-set', change));
  const key = next(waiting, 'n2')?.key ?? '';

  test('runs only on its own node, and its success finishes the procedure', () => {
    expect(next(waiting, 'n1')).toBeUndefined();
    expect(next(waiting, 'n2')).toHaveProperty('task');
    const ended = driven(waiting, 'n2', { key });
    expect([procedureIn(ended).step, progressIn(ended).hasEnded]).toEqual(['finished', true]);
    expect(ended.configuration).toEqual(changed.configuration);
  });

  test('is not completed or failed by the report of another move', () => {
    expect(next(waiting, 'n2', { key: 'earlier', problem: 'no space' })).toHaveProperty('task');
  });

  test('that fails rolls back the earlier steps, and keeps its cause', () => {
    const reversible = withProcedure(waiting, withData(procedureIn(waiting), { remains: undefined }));
    const failed = driven(reversible, 'n2', { key, problem: 'no space', code: 'refused' });
    expect(procedureIn(failed).step).toBe('rolling back: restoring the configuration');
    const ended = driven(failed);
    expect([procedureIn(ended).step, ended.configuration]).toEqual(['rolled back', base.configuration]);
    expect(progressIn(ended).rollback).toMatchObject({ cause: 'no space', code: 'refused' });
  });

  test('that fails after the point of no return waits for an operator, and is not rolled back or cancelled', () => {
    const committed = cancelled(waiting);
    expect(next(committed, 'n2')).toHaveProperty('task');
    const failed = driven(committed, 'n2', { key, problem: 'no space' });
    expect([procedureIn(failed).failure, progressIn(failed).rollback]).toEqual([expect.anything(), undefined]);
    expect(next(failed, 'n2')).toBeUndefined();
  });
});

describe('a wait', () => {
  const waiting = driven(begun('service-remove', removal));

  test('is rolled back when its timeout has passed', () => {
    expect(next(waiting, 'n1', undefined, 99_000)).toBeUndefined();
    const ended = driven(waiting, 'n1', undefined, 102_000);
    expect(progressIn(ended).rollback).toMatchObject({ cause: 'timed out while stopping wiki', code: 'timedOut' });
    expect(ended.configuration).toEqual(base.configuration);
  });

  test('is rolled back when it is cancelled', () => {
    const ended = driven(cancelled(waiting));
    expect([progressIn(ended).rollback?.code, ended.configuration]).toEqual(['refused', base.configuration]);
  });

  test('has a rollback that stops for an operator if it fails', () => {
    const move = next(cancelled(waiting), 'n1');
    const undoing = move !== undefined && 'cib' in move ? move.cib : expect.unreachable();
    const failed = driven(undoing, 'n1', { key: next(undoing, 'n1')?.key ?? '', problem: 'refused by admission' });
    expect(procedureIn(failed).failure).toBeDefined();
    expect(failed.configuration).toEqual(waiting.configuration);
  });
});

test('a result is kept for the command, and then removed by the node of the procedure', () => {
  const ended = driven(cancelled(begun('service-remove', removal)));
  expect([next(ended, 'n1', undefined, 9000), next(ended, 'n2', undefined, 12_000)]).toEqual([undefined, undefined]);
  expect(driven(ended, 'n1', undefined, 12_000).status.procedure).toBeUndefined();
});

test('nothing is done without a procedure, or for a kind of a later release', () => {
  expect([next(base, 'n1'), next(begun('future', {}), 'n1')]).toEqual([undefined, undefined]);
});

test('a member continues for a lost node, even if the name of a remote node comes first', () => {
  const remote = ['primitive edge ocf:pacemaker:remote', 'location edge-home edge inf: n3'];
  const running = cluster([fence, 'primitive wiki systemd:wiki', ...remote]);
  const cib = without(withProcedure(running, procedureIn(begun('service-remove', removal))), 'n1');
  expect(stateOf(cib, present).nodeByName.get('edge')?.isOnline).toBe(true);
  expect(['n2', 'n3'].filter((self) => next(cib, self) !== undefined)).toEqual(['n2']);
});

test('a rollback first looks for the cause, but only if the failure names a node', () => {
  const [explain, undo] = [
    { text: 'reading the log', until: () => true },
    { text: 'undoing', until: () => true },
  ];
  const steps = [{ text: 'starting', until: () => false, explain, undo: [undo] }];
  const rollback = { cause: 'it failed', undone: 0 };
  expect(actionAt(steps, { position: 0, rollback })).toBe(undo);
  expect(actionAt(steps, { position: 0, rollback: { ...rollback, node: 'n2' } })).toBe(explain);
});
