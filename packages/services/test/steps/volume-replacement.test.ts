/** When a replacement gives up a copy. `test/simulation/volumes.test.ts` runs it through faults. */
import { type Cib, diff } from '@systole/cib';
import { settled } from '@systole/diagnostics/decision/stranded-services';
import { inject } from '@systole/pe';
import { expect, test } from 'vitest';
import { edited, present } from '../../../status/test/resilience-support.ts';
import { type CopyReplacement, replacementSteps } from '../../src/steps/volume-replacement.ts';
import { decisionOf, files, onN1, promoted, recording, reporting, startup, tasksOf, undoOf } from './volume-support.ts';

const change = diff(promoted, promoted);

const stepsWith = (more: Partial<CopyReplacement> = {}) =>
  replacementSteps({
    ...files,
    copy: onN1,
    keeper: 'n2',
    hasMountPoints: true,
    pin: { id: 'pin', change },
    change,
    timeoutMs: 60_000,
    ...more,
  });

/** The decision to replace the copy on n1. */
const decisionIn = (cib: Cib, more: Partial<CopyReplacement> = {}) => decisionOf(stepsWith(more).at(-2), cib);

test("the primary's copy is replaced only if the service runs on the other node", () => {
  expect(decisionIn(promoted, { startup })).toMatchObject({ isDone: true });
  const stopped = settled(edited(promoted, ['resource stop wiki']), present);
  expect(decisionIn(stopped, { startup })).toMatchObject({ reasonCode: 'not-started' });
});

test('the only current copy is never replaced', () => {
  expect(decisionIn(recording(promoted, 'n2'))).toMatchObject({ isDone: true });
  expect(decisionIn(recording(promoted, 'n1'))).toEqual({
    cause: 'the copy on n2 has become outdated, and only n1 has the current data',
  });
});

test('the remaining copy must be online, and the primary', () => {
  const lost = inject(promoted, { nodesDown: ['n2'] }, present.now);
  expect(lost.ok && decisionIn(lost.value)).toEqual({ cause: 'n2 has gone offline' });
  expect(decisionIn(promoted, { keeper: 'n1' })).toBeUndefined();
});

test('the replacement and the removal of its ban are one change', () => {
  const pinned = edited(promoted, ['configure location pin wiki-data 1: n2']);
  const changed = edited(promoted, ['resource param wiki-volume set port 7791']);
  expect(decisionIn(pinned, { change: diff(promoted, changed) })).toMatchObject({
    cib: { configuration: changed.configuration },
  });
});

test('a report of in-sync may still describe the old disk at first', () => {
  const [wait, inSync] = [stepsWith().at(-1), reporting(promoted, 'n1', 'in-sync')];
  expect(decisionOf(wait, inSync, { lasted: () => 1000 })).toBeUndefined();
  expect(decisionOf(wait, inSync)).toEqual({ isDone: true });
});

test('mount points are created only on a new node, and removed from the former one after the replacement', () => {
  expect(tasksOf([...stepsWith(), ...undoOf(stepsWith())])).toEqual(['volume-initialize on n1', 'volume-erase on n1']);
  const moving = stepsWith({ copy: { ...onN1, node: 'n3' }, former: 'n1', hasMountPoints: false });
  expect(tasksOf(moving)).toEqual(['volume-initialize on n3', 'volume-set-aside on n3', 'volume-put-back on n1']);
  expect(moving.slice(-2).map(({ remains }) => remains?.split('.')[0])).toEqual(
    Array(2).fill('The copy has been replaced'),
  );
});
