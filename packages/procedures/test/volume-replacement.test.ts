/** When a replacement or a rollback gives up a copy. `test/simulation/volumes.test.ts` runs it through faults. */
import { type Cib, diff, volumesOf } from '@systole/cib';
import { settled } from '@systole/diagnostics/decision/stranded-services';
import { withAttributeUpdate } from '@systole/language/edits/operation';
import { expect, test } from 'vitest';
import { cluster, edited, fence, present, volume as statements } from '../../status/test/resilience-support.ts';
import { newProcedure } from '../src/driven-record.ts';
import type { ServiceStep } from '../src/service/memory.ts';
import { replacementSteps } from '../src/service/volume-replacement.ts';
import { needingSource } from '../src/service/volume-setup.ts';
import { stateOf } from '../src/services.ts';

const base = cluster([fence, 'primitive wiki systemd:wiki', ...statements]);
const promoted = settled(withAttributeUpdate(base, { node: 'n2', values: { 'master-wiki-volume': '10' } }), present);

/** The decision to replace the copy on n1, once the cluster has long been idle. */
function decisionIn(cib: Cib) {
  const [volume] = volumesOf(cib.configuration);
  const [copy] = volume?.copies ?? [];
  if (volume === undefined || copy === undefined) throw new Error('the cluster has no volume');
  const change = diff(cib, cib);
  const step = replacementSteps({
    volume,
    copy,
    keeper: 'n2',
    suffix: '.original',
    units: [],
    parents: [],
    outside: [],
    hasMountPoints: true,
    pin: { id: 'pin', change },
    change,
    startup: { name: 'wiki', primitives: ['wiki'], stableMs: 0, timeoutMs: 60_000 },
    timeoutMs: 60_000,
  }).at(-2);
  return decisionOf(step, cib);
}

function decisionOf(step: ServiceStep | undefined, cib: Cib) {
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
  });
}

test("the primary's copy is replaced only if the service runs on the other node", () => {
  expect(decisionIn(promoted)).toMatchObject({ isDone: true });
  const stopped = settled(edited(promoted, ['resource stop wiki']), present);
  expect(decisionIn(stopped)).toEqual({ cause: 'the cluster does not start wiki on any node' });
});

test("the rollback of a set-up keeps the volume if the source's disk has failed", () => {
  const [volume] = volumesOf(base.configuration);
  const [source, peer] = volume?.copies ?? [];
  if (volume === undefined || source === undefined || peer === undefined) throw new Error('the cluster has no volume');
  const action = needingSource({ volume, source, peer, pin: 'pin' });
  const reporting = (cib: Cib, node: string, report: string): Cib =>
    withAttributeUpdate(cib, { node, values: { 'replication-wiki-volume': report } });
  const alone = reporting(promoted, 'n2', 'broken: not connected to n1');
  const failed = reporting(alone, 'n1', 'broken: the disk has failed');

  expect(decisionOf(action, alone)).toEqual({ isDone: true });
  expect(decisionOf(action, reporting(failed, 'n2', 'broken: incomplete'))).toEqual({ isDone: true });
  expect(decisionOf(action, failed)).toEqual({ cause: expect.stringContaining('its current data is on n2') as string });
  expect(decisionOf(action, edited(failed, ['configure location pin wiki-data 1: n1']))).toMatchObject({
    isDone: false,
    cib: { configuration: { constraints: failed.configuration.constraints } },
  });
});
