/** A cluster with a replicated volume whose primary is on n2, and a way to ask a step for its decision. */
import {
  type Cib,
  declaredSoleCopy,
  type Volume,
  type VolumeCopy,
  volumesOf,
  withCopiesInStatus,
  withSoleCopy,
} from '@systole/cib';
import { settled } from '@systole/diagnostics/decision/stranded-services';
import { withAttributeUpdate } from '@systole/language/edits/operation';
import { newProcedure } from '@systole/procedures/driven-record';
import { stateOf } from '@systole/procedures/services';
import { cluster, fence, present, volume as statements } from '../../../status/test/resilience-support.ts';
import type { ServiceRound, ServiceStep } from '../../src/steps/memory.ts';

const base = cluster([fence, 'primitive wiki systemd:wiki', ...statements]);
export const promoted = settled(
  withAttributeUpdate(base, { node: 'n2', values: { 'master-wiki-volume': '10' } }),
  present,
);

export const volume = volumesOf(base.configuration)[0] as Volume;
export const [onN1, onN2] = volume.copies as readonly [VolumeCopy, VolumeCopy];
export const files = { volume, suffix: '.original', units: [], parents: [], outside: [] };
export const startup = { name: 'wiki', primitives: ['wiki'], stableMs: 0, timeoutMs: 60_000 };

export const reporting = (cib: Cib, node: string, report: string): Cib =>
  withAttributeUpdate(cib, { node, values: { 'replication-wiki-volume': report } });

export const recording = (cib: Cib, node: string): Cib =>
  withSoleCopy(withCopiesInStatus(cib), volume, declaredSoleCopy(node, 'created'));

/** By default, the cluster has long been idle. */
export function decisionOf(step: ServiceStep | undefined, cib: Cib, more: Partial<ServiceRound> = {}) {
  if (step === undefined || !('decide' in step)) throw new Error('the step does not decide');
  const claim = { kind: 'service-replace-copy', node: 'n2', command: 'service replace-disk', input: {} };
  return step.decide({
    cib,
    present,
    remaining: [],
    addressOf: (node) => node,
    state: stateOf(cib, present),
    procedure: newProcedure(claim, { runId: 'a', user: 'root', holder: 'n1' }, present.now),
    memory: {},
    reply: undefined,
    lasted: () => 60_000,
    isOverdue: false,
    ...more,
  });
}

/** The volume's tasks among these steps, as `NAME on NODE`. */
export const tasksOf = (steps: readonly ServiceStep[]): readonly string[] =>
  steps.flatMap((step) =>
    'task' in step && step.task.name.startsWith('volume-') ? `${step.task.name} on ${step.node}` : [],
  );

export const undoOf = (steps: readonly ServiceStep[]): readonly ServiceStep[] =>
  steps.toReversed().flatMap(({ undo = [] }) => undo);
