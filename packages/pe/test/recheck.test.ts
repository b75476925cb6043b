/** The recheck time must reflect every date rule, not only those that affect placement. */
import { importCib } from '@systole/cib';
import { expect, test } from 'vitest';
import { schedule } from './support/checked.ts';

const from = Date.UTC(2026, 6, 1, 12);
const evening = '2026-07-01T18:00:00Z';

const rule = (id: string): string =>
  `<rule id="${id}" score="0"><date_expression id="${id}-e" operation="gt" start="${evening}"/></rule>`;
const pair = (id: string, name: string, value: string): string =>
  `<nvpair id="${id}" name="${name}" value="${value}"/>`;

/** The recheck time of a cluster with one active resource that contains a set with a date rule. */
function recheckOf(inner: string, timeZone = 'UTC', constraints = ''): number | undefined {
  const imported = importCib(`<cib have-quorum="1"><configuration>
    <crm_config><cluster_property_set id="o">${pair('f', 'fencing-enabled', 'false')}</cluster_property_set></crm_config>
    <nodes><node id="1" uname="n1"/></nodes>
    <resources><primitive id="web" class="ocf" provider="pacemaker" type="Dummy">${inner}</primitive></resources>
    <constraints>${constraints}</constraints></configuration>
    <status><node_state id="1" uname="n1" in_ccm="true" crmd="online" join="member" expected="member"><lrm id="1"><lrm_resources>
      <lrm_resource id="web" class="ocf" provider="pacemaker" type="Dummy"><lrm_rsc_op id="web_last_0" operation_key="web_start_0"
        operation="start" transition-key="1:1:0:x" transition-magic="0:0;1:1:0:x" call-id="5" rc-code="0" op-status="0"
        interval="0" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/></lrm_resource>
    </lrm_resources></lrm></node_state></status></cib>`);
  if (!imported.ok) throw new Error(imported.error.message);
  return schedule(imported.value.cib, { now: from, timeZone }).recheck?.at;
}

const changes = Date.parse(evening) / 1000 + 1;

test.each([
  ['a parameter', `<instance_attributes id="p">${rule('r')}${pair('x', 'fake', 'night')}</instance_attributes>`],
  ['a meta attribute', `<meta_attributes id="m">${rule('r')}${pair('x', 'priority', '5')}</meta_attributes>`],
  [
    'the timeout of an operation',
    `<operations><op id="o1" name="monitor" interval="10s"><meta_attributes id="m">${rule('r')}${pair('x', 'timeout', '90s')}</meta_attributes></op></operations>`,
  ],
])('%s with a date rule sets the recheck time', (_, inner) => {
  expect(recheckOf(inner)).toBe(changes);
});

test('without date rules there is no recheck time', () => {
  expect(recheckOf('')).toBeUndefined();
});

test('a location rule also uses the time zone', () => {
  const location = `<rsc_location id="l" rsc="web"><rule id="r" score="-INFINITY"><date_expression id="e" operation="gt" start="2026-07-01T15:00"/></rule></rsc_location>`;
  expect(recheckOf('', 'UTC', location)).toBe(Date.UTC(2026, 6, 1, 15) / 1000 + 1);
  expect(recheckOf('', 'Europe/Berlin', location)).toBe(Date.UTC(2026, 6, 1, 13) / 1000 + 1);
});

test('a rule on hours is rechecked when the hour changes', () => {
  const workingHours = `<instance_attributes id="p"><rule id="r" score="0"><date_expression id="e" operation="date_spec"><date_spec id="s" hours="9-16"/></date_expression></rule>${pair('x', 'fake', 'day')}</instance_attributes>`;
  expect(recheckOf(workingHours)).toBe(Date.UTC(2026, 6, 1, 13) / 1000);
});
