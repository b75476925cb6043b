/** What the status and the resilience analysis conclude from the fencer's records. */
import type { FencingRow, StatusReport } from '@systole/api';
import { noFacts } from '@systole/diagnostics/findings/facts';
import { fenceDeviceFindings } from '@systole/diagnostics/findings/fence-devices';
import { epoch } from '@systole/kernel';
import type { ClusterNode } from '@systole/node';
import { type UnusableDevice, withoutDelay } from '@systole/stonith';
import { expect, test } from 'vitest';
import { fencingRow } from '../src/fencing-rows.ts';
import { FencingCoverage } from '../src/resilience/fencing-coverage.ts';
import { fencingEvidence } from '../src/resilience/fencing-proofs.ts';
import { cluster, factsOf, fence, names } from './resilience-support.ts';

const bmc = (node: string): string =>
  `primitive bmc-${node} stonith:fence_ipmilan params ip=${node}-bmc pcmk_host_list=${node}`;

test("the remedy for a node without a device never suggests another node's BMC", () => {
  const coverage = new FencingCoverage(factsOf(cluster([bmc('n1'), bmc('n2')])), []);
  expect(coverage.problemOf('n3').fix).toBe('configure a fence device for n3');
  const misplaced = new FencingCoverage(factsOf(cluster([bmc('n1'), 'fencing_topology n3: bmc-n1'])), []);
  expect(misplaced.problemOf('n3').fix).not.toContain('pcmk_host');
});

test('a node whose only device is not used cannot be fenced, and the status has an error', () => {
  const unusable: UnusableDevice[] = [
    { kind: 'distrusted', device: 'bmc-n2', target: 'n2', reason: 'n2 kept running', since: epoch(1) },
    { kind: 'sharedOutlet', device: 'bmc-n3', target: 'n3', reason: 'same address', fix: 'correct it' },
  ];
  const facts = factsOf(cluster(names.map(bmc)), { unusableDevices: unusable });
  const coverage = new FencingCoverage(facts, []);
  expect(names.map((node) => coverage.canFence(node))).toEqual([true, false, false]);
  expect(coverage.problemOf('n2').fix).toContain('systole stonith trust bmc-n2 n2');
  expect(
    fenceDeviceFindings(facts.report as StatusReport, { ...noFacts, fencing: { unusable, powerOns: [] } }),
  ).toMatchObject([
    { code: 'fencing.distrusted', level: 'error' },
    { code: 'fencing.sharedOutlet', level: 'error', advice: 'correct it' },
  ]);
});

test('the shared power supply of a BMC is a limitation only for nodes without a fallback', () => {
  const facts = factsOf(cluster([...names.map(bmc), `${fence} params pcmk_host_list="n1 n2"`]));
  expect(fencingEvidence(facts, [{ target: 'n1', devices: ['bmc-n1'], at: epoch(5) }])).toMatchObject({
    nodes: [{ node: 'n1', provenAt: 5 }, { node: 'n2', testCommand: 'systole stonith prove n2' }, { node: 'n3' }],
    limitations: [{ text: expect.stringContaining('fencing of n3 could not be confirmed') as string }],
  });
});

test('a delay is shown only while it is running', () => {
  const cib = cluster([`${fence} params pcmk_delay_base=15s`]);
  const about = { id: 'f', target: 'n2', action: 'reboot', devices: [], originator: 'n1', client: 'te' };
  const row: FencingRow = { ...about, state: 'pending', startedAt: 1000, reason: '' };
  const actsFrom = (now: number, reason = ''): number | undefined =>
    fencingRow({ ...row, reason }, cib, { node: { self: 'n1' } as ClusterNode, wall: () => now, timeZone: 'UTC' })
      .actsFrom;
  expect([actsFrom(2000), actsFrom(16_000), actsFrom(2000, withoutDelay)]).toEqual([16_000, undefined, undefined]);
});
