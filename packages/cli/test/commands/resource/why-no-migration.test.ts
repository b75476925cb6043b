import { lint } from '@systole/admission/lint/lint';
import { type Cib, importCib } from '@systole/cib';
import type { AgentDescription } from '@systole/ra';
import { expect, test } from 'vitest';
import { whyNoMigration } from '../../../src/commands/resource/why-no-migration.ts';
import { configured } from '../../support.ts';

/** `vm` runs on n1 and prefers n2. */
function moving(allows: boolean, failures = ''): Cib {
  const member = 'in_ccm="true" crmd="online" join="member" expected="member"';
  const record = (operation: string, exit: number) =>
    `<lrm_resource id="vm" class="ocf" provider="heartbeat" type="VirtualDomain"><lrm_rsc_op id="vm_last_0" operation_key="vm_${operation}_0" operation="${operation}" interval="0" call-id="5" rc-code="${exit}" op-status="0" transition-key="1:1:${exit}:t" transition-magic="0:${exit};1:1:${exit}:t" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/></lrm_resource>`;
  const imported = importCib(`<cib validate-with="pacemaker-3.9" have-quorum="1"><configuration>
    <crm_config><cluster_property_set id="o"><nvpair id="o1" name="stonith-enabled" value="false"/></cluster_property_set></crm_config>
    <nodes><node id="1" uname="n1"/><node id="2" uname="n2"/></nodes>
    <resources><primitive id="vm" class="ocf" provider="heartbeat" type="VirtualDomain"><meta_attributes id="m"><nvpair id="m1" name="allow-migrate" value="${allows}"/></meta_attributes></primitive></resources>
    <constraints><rsc_location id="l" rsc="vm" node="n2" score="INFINITY"/></constraints></configuration><status>
    <node_state id="1" uname="n1" ${member}><lrm id="1"><lrm_resources>${record('start', 0)}</lrm_resources></lrm>
      <transient_attributes id="1"><instance_attributes id="t">${failures}</instance_attributes></transient_attributes></node_state>
    <node_state id="2" uname="n2" ${member}><lrm id="2"><lrm_resources>${record('monitor', 7)}</lrm_resources></lrm></node_state></status></cib>`);
  if (!imported.ok) throw new Error(imported.error.message);
  return imported.value.cib;
}

const agent = (...actions: readonly string[]) =>
  ({ actions: actions.map((name) => ({ name })) }) as unknown as AgentDescription;
const able = () => agent('start', 'migrate_to', 'migrate_from');
const failed = '<nvpair id="f" name="fail-count-vm#migrate_to_0" value="1"/>';

test('a move explains why it cannot use live migration', () => {
  expect(whyNoMigration(moving(true), able)).toEqual([]);
  expect(whyNoMigration(moving(false), able)).toEqual([
    'vm would be stopped and started instead of live-migrated: allow-migrate is not set: systole resource meta vm set allow-migrate true',
  ]);
  expect(whyNoMigration(moving(true, failed), able)).toEqual([
    'vm would be stopped and started instead of live-migrated: a migration failed on n1: systole resource cleanup vm',
  ]);
  expect(whyNoMigration(moving(false), () => agent('start'))).toEqual([]);
});

test('a move does not suggest live migration for the address of a service', () => {
  const cib = moving(false);
  const { resources } = configured(`primitive web-ip ocf:systole:vip params ip=10.0.0.1
    primitive web-server systemd:web
    group web web-ip web-server`);
  const text = JSON.stringify({ ...cib, configuration: { ...cib.configuration, resources: [] } })
    .replaceAll('"vm"', '"web-ip"')
    .replaceAll('"heartbeat"', '"systole"')
    .replaceAll('"VirtualDomain"', '"vip"');
  const renamed = JSON.parse(text) as Cib;
  const withResources = (own: typeof resources): Cib => ({
    ...renamed,
    configuration: { ...renamed.configuration, resources: own },
  });
  expect(whyNoMigration(withResources(resources), able)).toEqual([]);
  const alone = configured('primitive web-ip ocf:systole:vip params ip=10.0.0.1').resources;
  expect(whyNoMigration(withResources(alone), able)).toHaveLength(1);
});

test('verify suggests a migration-limit where several virtual machines may leave a node at once', () => {
  const machines = ['a', 'b', 'c'].map((id) => `primitive ${id} ocf:heartbeat:VirtualDomain meta allow-migrate=true`);
  const advice = (script: string): readonly string[] =>
    lint(configured(script), Date.now()).flatMap((one) => (one.text.startsWith('migration-limit') ? [one.advice] : []));
  expect(advice(machines.join('\n'))).toEqual(['property migration-limit=2']);
  expect(advice(`${machines.join('\n')}\nproperty migration-limit=4`)).toEqual([]);
  expect(advice(machines.slice(1).join('\n'))).toEqual([]);
});
