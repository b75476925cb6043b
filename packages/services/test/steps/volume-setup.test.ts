/** The steps that move a service's data to a volume and back. `test/simulation/volumes.test.ts` runs them through faults. */
import {
  type Cib,
  declaredSoleCopy,
  diff,
  isSoleCopyId,
  soleCopyOf,
  withCopiesInStatus,
  withSoleCopy,
} from '@systole/cib';
import { expect, test } from 'vitest';
import { edited } from '../../../status/test/resilience-support.ts';
import type { ServiceStep } from '../../src/steps/memory.ts';
import { removalSteps } from '../../src/steps/steps.ts';
import { awaitingReplication, needingSource, setupSteps, type VolumeSetup } from '../../src/steps/volume-setup.ts';
import { confirmingNewest, releasing } from '../../src/steps/volume-tasks.ts';
import {
  decisionOf,
  files,
  onN1,
  onN2,
  promoted,
  recording,
  reporting,
  startup,
  tasksOf,
  undoOf,
  volume,
} from './volume-support.ts';

const copies = { volume, source: onN1, peer: onN2, pin: 'pin' };

const stepsWith = (more: Partial<VolumeSetup> = {}) =>
  setupSteps({
    ...files,
    ...copies,
    change: diff(promoted, promoted),
    created: [volume.clone, volume.primitive],
    startup,
    endpoints: { name: 'wiki', addresses: [], ports: [] },
    existing: { startup, isStarted: true },
    ...more,
  });

test('the peer is prepared before the service stops, and the data is copied after that', () => {
  const steps = stepsWith();
  const stop = steps.findIndex(({ text }) => text === 'stopping wiki');
  expect(tasksOf(steps.slice(0, stop))).toEqual([
    'volume-initialize on n2',
    'volume-initialize on n1',
    'volume-set-aside on n2',
  ]);
  expect(tasksOf(steps.slice(stop))).toEqual(['volume-set-aside on n1', 'volume-import on n1']);
});

const afterEdit = (steps: readonly ServiceStep[], text: string, cib: Cib): Cib => {
  const step = steps.find((one) => 'edit' in one && one.text.startsWith(text));
  return step !== undefined && 'edit' in step ? step.edit(cib) : expect.unreachable();
};

test('the source is recorded in the status, even if the change was planned before the records moved there', () => {
  const change = diff(promoted, withSoleCopy(promoted, volume, declaredSoleCopy('n1', 'created')));
  const cib = afterEdit(stepsWith({ change }), 'starting', withCopiesInStatus(promoted));
  expect(soleCopyOf(cib, volume)).toEqual({ node: 'n1', claim: 'created', isForced: true });
  expect(cib.configuration.constraints.filter(({ id }) => isSoleCopyId(id))).toEqual([]);
});

test('the record ends with its volume, in a rollback and in a removal, and not before', () => {
  const cib = recording(promoted, 'n1');
  const removal = removalSteps({
    name: 'wiki',
    stop: diff(cib, cib),
    ids: ['wiki', volume.clone, volume.primitive],
    timeoutMs: 1,
    volume: { ...files, nodes: [] },
  });
  expect(soleCopyOf(afterEdit(undoOf(stepsWith()), 'stopping', cib), volume)?.node).toBe('n1');
  for (const steps of [undoOf(stepsWith()), removal])
    expect(soleCopyOf(afterEdit(steps, 'deleting', cib), volume)).toBeUndefined();
});

test('a rollback must export the data before it erases a disk', () => {
  const undo = undoOf(stepsWith());
  expect(tasksOf(undo)).toEqual([
    'volume-export on n1',
    'volume-put-back on n1',
    'volume-put-back on n2',
    'volume-erase on n1',
    'volume-erase on n2',
  ]);
  expect(undo.find((step) => 'task' in step)).toMatchObject({ task: { input: { isOptional: false } } });
});

test('a rollback checks the record again after the volume has stopped, and before it is removed', () => {
  const undo = undoOf(stepsWith());
  const checks = undo.flatMap(({ text }, index) => (text === 'checking the copies of wiki' ? index : []));
  expect(checks).toEqual([0, 3]);
  for (const index of checks) expect(decisionOf(undo[index], recording(promoted, 'n2'))).toHaveProperty('cause');
});

test("the data is copied only after the service has stopped on the source's node", () => {
  const stopping = (more: Partial<VolumeSetup>) => stepsWith(more).filter(({ text }) => text === 'stopping wiki');
  expect(decisionOf(stopping({})[0], promoted)).toEqual({
    cause: 'wiki has moved to n2, so its data may have changed',
  });
  const [stop, wait] = stopping({ source: onN2, peer: onN1 });
  const { configuration } = edited(promoted, ['resource stop wiki']);
  expect(decisionOf(stop, promoted)).toMatchObject({ isDone: true, cib: { configuration } });
  expect(decisionOf(wait, promoted)).toBeUndefined();
});

test('a service that was stopped is started neither by the set-up nor by its rollback', () => {
  const steps = stepsWith({ existing: { startup, isStarted: false } });
  const editsOf = (all: typeof steps): number =>
    all.filter((step) => 'edit' in step && step.text === 'starting wiki').length;
  expect([editsOf(stepsWith()) - editsOf(steps), editsOf(undoOf(stepsWith())), editsOf(undoOf(steps))]).toEqual([
    1, 1, 0,
  ]);
});

test("the rollback of a set-up keeps the volume if the source's disk has failed", () => {
  const action = needingSource(copies);
  const alone = reporting(promoted, 'n2', 'broken: not connected to n1');
  const failed = reporting(alone, 'n1', 'broken: the disk has failed [code=disk-failed]');

  expect(decisionOf(action, alone)).toEqual({ isDone: true });
  expect(decisionOf(action, reporting(failed, 'n2', 'broken: incomplete [code=incomplete]'))).toEqual({ isDone: true });
  expect(decisionOf(action, failed)).toEqual({ cause: expect.stringContaining('its current data is on n2') as string });
  expect(decisionOf(action, edited(failed, ['configure location pin wiki-data 1: n1']))).toMatchObject({
    isDone: false,
    cib: { configuration: { constraints: failed.configuration.constraints } },
  });
});

test('a complete peer that the record excludes is kept, but not called current', () => {
  const outdated = reporting(recording(promoted, 'n1'), 'n2', 'broken: outdated [code=disconnected]');
  const failed = reporting(outdated, 'n1', 'broken: the disk has failed [code=disk-failed]');
  expect(decisionOf(needingSource(copies), failed)).toEqual({
    cause: expect.stringMatching(/n2 may lack the latest writes.*keeps its volume.*service promote wiki n2$/) as string,
  });
});

test('a peer that does not begin to synchronize causes a warning, but no rollback', () => {
  const wait = awaitingReplication(volume, 'n1');
  const broken = reporting(promoted, 'n1', 'broken: not connected');
  expect(decisionOf(wait, reporting(promoted, 'n1', 'catching-up'))).toEqual({ isDone: true });
  expect(decisionOf(wait, reporting(broken, 'n2', 'in-sync'))).toBeUndefined();
  expect(decisionOf(wait, broken, { isOverdue: true })).toEqual({
    isDone: true,
    warnings: ['n1 is not synchronizing: not connected'],
  });
});

test('a removal exports only a copy that the record allows', () => {
  const check = confirmingNewest({ volume, newest: onN1 });
  for (const cib of [promoted, recording(promoted, 'n1')]) expect(decisionOf(check, cib)).toEqual({ isDone: true });
  expect(decisionOf(check, recording(promoted, 'n2'))).toEqual({
    cause: 'the copy on n1 has become outdated, and only n2 has the current data',
  });
  expect(decisionOf(confirmingNewest({ volume }), recording(promoted, 'n2'))).toEqual({ isDone: true });
});

test('a removal exports the data before it removes the mount points, and erases no disk', () => {
  const steps = releasing({ ...files, newest: onN2, nodes: ['n1', 'n2'] });
  expect(tasksOf(steps)).toEqual(['volume-export on n2', 'volume-put-back on n1', 'volume-put-back on n2']);
  expect(steps[0]).toMatchObject({ task: { input: { isOptional: true } } });
  expect(steps[0]?.remains).toContain('Its data is on /dev/vdb on n2, which');
  expect(tasksOf(releasing({ ...files, nodes: ['n1'] }))).toEqual(['volume-put-back on n1']);
});
