import { expect, test } from 'vitest';
import { configured } from '../../../diagnostics/test/support.ts';
import { missingGrace } from '../../src/lint/grace.ts';
import { lint } from '../../src/lint/lint.ts';

const nodes = 'node n1\nnode n2\nnode n3\nprimitive a Dummy op monitor interval=10s\n';
const power = 'primitive ipmi stonith:fence_ipmilan\n';
const findings = (script: string): readonly string[] =>
  lint(configured(`${nodes}property fencing-grace=35s\n${script}`), 0)
    .map(({ text }) => text)
    .filter((text) => text.includes('fencing-grace'));

test('verify accepts a grace period with a power fence device', () => {
  expect(findings(`${power}primitive san stonith:fence_scsi meta provides=unfencing`)).toEqual([]);
});

test('verify accepts an unused grace period in a cluster that needs no fencing', () => {
  expect(findings('property fencing-enabled=false\ngroup g a meta allow-duplicates=true')).toEqual([]);
});

test.for([
  ['property fencing-enabled=false', 'no effect while fencing is disabled'],
  [`${power}rsc_ticket t shop: a`, 'no effect in a cluster with ticket constraints'],
  ['property fencing-watchdog-timeout=20s', 'the wait ends after 20s'],
  ['primitive disk stonith:fence_disk', 'does not stop a watchdog'],
  ['primitive san stonith:fence_scsi', 'delays every failover by 35s'],
] as const)('verify explains the limits of a grace period: %j', ([script, text]) => {
  expect(findings(script)).toContainEqual(expect.stringContaining(text));
});

test('verify warns about a virtual machine until the operator has decided', () => {
  const kvm = { name: 'KVM', graceMs: 15_000 };
  expect(missingGrace(configured(nodes), kvm)).toMatchObject([
    { advice: expect.stringContaining('fencing-grace=15s') },
  ]);
  expect(missingGrace(configured(nodes), undefined)).toEqual([]);
  expect(missingGrace(configured(`${nodes}property fencing-grace=0`), kvm)).toEqual([]);
});
