import { importCib, type Cib } from '@systole/cib';
import { describe, expect, test } from 'vitest';
import { present } from '../../cli/src/host/time-zone.ts';
import { adoptionOf, asFound, compareRunning, runningIn, withMaintenance } from '../src/adoption.ts';
import { disturbances } from '@systole/diagnostics/decision/plan';

const operation = (rsc: string, code: number): string =>
  `<lrm_resource id="${rsc}" class="ocf" provider="heartbeat" type="pgsql"><lrm_rsc_op id="${rsc}_last_0" operation_key="${rsc}_monitor_0" operation="monitor" interval="0" call-id="5" rc-code="${code}" op-status="0" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" transition-key="1:1:7:a" transition-magic="0:${code};1:1:7:a"/></lrm_resource>`;

const node = (id: string, name: string, attributes: string, code: number): string =>
  `<node_state id="${id}" uname="${name}" in_ccm="true" crmd="online" join="member" expected="member">` +
  `<transient_attributes id="${id}"><instance_attributes id="status-${id}">${attributes}</instance_attributes></transient_attributes>` +
  `<lrm id="${id}"><lrm_resources>${operation('db', code)}</lrm_resources></lrm></node_state>`;

const pair = (name: string, value: string): string => `<nvpair id="x-${name}" name="${name}" value="${value}"/>`;

const saved: Cib = (() => {
  const result = importCib(`<cib validate-with="pacemaker-3.9" have-quorum="1"><configuration>
    <crm_config><cluster_property_set id="o">${pair('stonith-enabled', 'false')}${pair('maintenance-mode', 'true')}</cluster_property_set></crm_config>
    <nodes><node id="1" uname="n1"/><node id="2" uname="n2"/></nodes>
    <resources><clone id="data"><meta_attributes id="m">${pair('promotable', 'true')}</meta_attributes>
      <primitive id="db" class="ocf" provider="heartbeat" type="pgsql"/></clone></resources>
    <constraints><rsc_ticket id="t" rsc="data" rsc-role="Promoted" ticket="site" loss-policy="demote"/></constraints></configuration>
    <status>${node('1', 'n1', pair('master-db', '100') + pair('fail-count-db#monitor_10000', '1') + pair('shutdown', '0') + pair('#feature-set', '3.16.1') + pair('#node-unfenced', '1700000000'), 8)}
      ${node('2', 'n2', pair('master-db', '5') + pair('probe_complete', 'true'), 0)}
      <tickets><ticket_state id="site" granted="true" last-granted="1700000000" owner="2"/></tickets></status></cib>`);
  if (!result.ok) throw new Error(result.error.message);
  return result.value.cib;
})();

describe("the previous cluster manager's status", () => {
  test('provides scores, failures and tickets, but no membership state', () => {
    const { attributes, tickets } = adoptionOf(saved);
    expect(Object.fromEntries(attributes)).toEqual({
      n1: { 'master-db': '100', 'fail-count-db#monitor_10000': '1', '#node-unfenced': '1700000000' },
      n2: { 'master-db': '5' },
    });
    expect(tickets).toEqual([{ id: 'site', isGranted: true, lastGranted: '1700000000', other: { owner: '2' } }]);
  });

  test('keeps a primary in place only if its scores and tickets are imported', () => {
    const { configuration } = saved;
    const adoption = adoptionOf(saved);
    const kept = asFound(saved, configuration, adoption);
    expect(disturbances(saved, kept, present())).toEqual([]);
    const isDemoted = [expect.objectContaining({ kind: 'demote', resource: 'db' })];
    expect(
      disturbances(kept, asFound(saved, configuration, { ...adoption, attributes: new Map() }), present()),
    ).toEqual(isDemoted);
    expect(disturbances(kept, asFound(saved, configuration, { ...adoption, tickets: [] }), present())).toEqual(
      isDemoted,
    );
  });

  test('lists the expected resources regardless of clone instance numbers', () => {
    const before = runningIn(saved, 1_800_000_000_000);
    expect(before).toEqual([
      { resource: 'db', node: 'n1', role: 'Promoted' },
      { resource: 'db', node: 'n2', role: 'Unpromoted' },
    ]);
    const [promoted, follower] = before;
    expect(compareRunning(before, before)).toEqual({ missing: [], unexpected: [] });
    const found = [{ resource: 'db', node: 'n1', role: 'Unpromoted' }, ...(follower === undefined ? [] : [follower])];
    expect(compareRunning(before, found)).toEqual({ missing: [promoted], unexpected: [found[0]] });
  });
});

test('maintenance-mode is set where it already is, else in the first set without a rule, else in a new set', () => {
  const { configuration } = saved;
  const valuesOf = (options: typeof configuration.options): readonly (string | undefined)[] =>
    options.flatMap(({ pairs }) => pairs.flatMap((one) => (one.name === 'maintenance-mode' ? [one.value] : [])));
  expect(valuesOf(withMaintenance(configuration, false).options)).toEqual(['false']);
  expect(valuesOf(withMaintenance(withMaintenance(configuration, false), true).options)).toEqual(['true']);
  const [first] = configuration.options;
  const silent = { ...configuration, options: [{ ...first, pairs: [] }] };
  expect(withMaintenance(silent, true).options).toHaveLength(1);
  expect(valuesOf(withMaintenance(silent, true).options)).toEqual(['true']);
  expect(withMaintenance({ ...configuration, options: [] }, true).options).toHaveLength(1);
  expect(withMaintenance({ ...configuration, options: [] }, false).options).toEqual([]);
});
