/** Guest nodes that have lost their connection while their history still shows active resources. */
import { importCib, policyInput } from '@systole/cib';
import { describe, expect, test } from 'vitest';
import { schedule } from '../support/checked.ts';
import { type Decision, explain, readClusterState, servicesIn } from '@systole/pe';
import { dummy, meta, noon } from '../support/cluster.ts';

const member = 'in_ccm="true" crmd="online" join="member" expected="member"';
const started = (resource: string, more = '', agent = 'provider="pacemaker" type="Dummy"'): string =>
  `<lrm_resource id="${resource}" class="ocf" ${agent}><lrm_rsc_op id="${resource}_last_0" operation_key="${resource}_start_0"
    operation="start" interval="0" call-id="5" rc-code="0" op-status="0" transition-key="1:1:0:t" transition-magic="0:0;1:1:0:t"
    op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" last-rc-change="${noon / 1000 - 60}"${more}/></lrm_resource>`;

const connectionRecord = (id: string, operation: string, callId: number, code: number, interval = 0): string =>
  `<lrm_rsc_op id="g1_${id}" operation_key="g1_${operation}_${interval}" operation="${operation}" interval="${interval}"
    call-id="${callId}" rc-code="${code}" op-status="0" transition-key="2:1:0:t" last-rc-change="${noon / 1000 - 1}"/>`;
const failedMonitor = connectionRecord('last_failure_0', 'monitor', 6, 1, 30_000);
const connectionWith = (records: string): string =>
  `<lrm_resource id="g1" class="ocf" provider="pacemaker" type="remote">${records}</lrm_resource>`;
const closed = connectionRecord('last_0', 'stop', 7, 0);

const withWeb = `in_ccm="false"><lrm id="g1"><lrm_resources>${started('web')}</lrm_resources></lrm>`;

/** Further meta attributes of the virtual machine, or null if it is not a guest node. */
type Settings = Readonly<Record<string, string>> | null;

/** A cluster with `histories` on node a and `guest` as the status entry of g1. */
function inputOf(histories: string, settings: Settings, guest = withWeb, web = dummy('web')) {
  const vm = dummy('vm', settings === null ? '' : meta('vm', { 'remote-node': 'g1', ...settings }));
  const imported = importCib(`<cib validate-with="pacemaker-3.9" have-quorum="1"><configuration>
    <crm_config><cluster_property_set id="o"><nvpair id="o1" name="systole-guest-nodes" value="true"/></cluster_property_set></crm_config>
    <nodes><node id="1" uname="a"/><node id="2" uname="b"/></nodes>
    <resources><primitive id="power" class="stonith" type="fence_test"/>${vm}${web}</resources><constraints/></configuration><status>
    <node_state id="1" uname="a" ${member}><lrm id="1"><lrm_resources>${histories}</lrm_resources></lrm></node_state>
    <node_state id="2" uname="b" ${member}><lrm id="2"><lrm_resources/></lrm></node_state>
    ${guest === '' ? '' : `<node_state id="g1" uname="g1" remote_node="true" ${guest}</node_state>`}
    </status></cib>`);
  if (!imported.ok) throw new Error(imported.error.message);
  return policyInput(imported.value.cib, true);
}

const decide = (...cluster: Parameters<typeof inputOf>) => schedule(inputOf(...cluster), { now: noon });

function actions(histories: string, settings: Settings = {}, guest = withWeb): readonly string[] {
  return decide(histories, settings, guest).transition.actions.flatMap(({ kind, key, node, operation }) =>
    (kind === 'rsc' && ['start', 'stop'].includes(operation)) || kind === 'fence' ? [`${key} ${node}`] : [],
  );
}

const waitsFor = (decision: Decision, key: string) =>
  explain(decision, 'web')?.instances[0]?.actions.find((one) => one.key === key)?.waitsFor;

test('while the virtual machine keeps running, the guest is reconnected and nothing is restarted', () => {
  expect(actions(started('vm')).filter((text) => !text.startsWith('power'))).toEqual(['g1_start_0 a']);
});

test.for([
  ['is being made again', 'up', ''],
  ['has failed', 'down', connectionWith(failedMonitor)],
  ['was closed after a failure', 'unknown', connectionWith(failedMonitor + closed)],
] as const)('if the connection %s, a service on the guest is %s', ([, state, connection]) => {
  const services = servicesIn(
    readClusterState(inputOf(started('vm') + connection, {}), { now: noon, timeZone: 'UTC' }),
  );
  expect(services.get('web')?.state).toBe(state);
});

test('a stop on the guest waits for the new connection', () => {
  const decision = decide(started('vm'), {}, withWeb, dummy('web', meta('web', { 'target-role': 'Stopped' })));
  expect(waitsFor(decision, 'web_stop_0')).toContain('g1_start_0 on a');
});

test("if the virtual machine is down, the guest's resources are recovered", () => {
  const texts = actions('');
  expect(texts).toContain('vm_start_0 a');
  expect(texts.some((text) => text.startsWith('web_start_0'))).toBe(true);
});

test('when a virtual machine stops being a guest node, its resources move away and it keeps running', () => {
  const connection = started('g1', ' guest-machine="vm"', 'provider="pacemaker" type="remote"');
  const texts = actions(started('vm') + connection, null);
  expect(texts).toEqual(expect.arrayContaining(['web_stop_0 g1', 'g1_stop_0 a']));
  expect(texts.filter((text) => text.startsWith('vm') || text.startsWith('stonith'))).toEqual([]);
});

describe.for([
  ['an empty status entry', '>'],
  ['no state', ''],
] as const)('a guest that has not been connected since the cluster started, with %s,', ([, unprobed]) => {
  test('blocks the resources that may run on it while its virtual machine is unmanaged, and reports that', () => {
    const decision = decide(started('vm'), { 'is-managed': 'false' }, unprobed);
    expect(decision.transition.actions.map(({ key }) => key)).not.toContain('web_start_0');
    expect(JSON.stringify(explain(decision, 'web'))).toContain('it may be running on g1, which is not connected');
  });

  test('is stopped before anything starts elsewhere', () => {
    const decision = decide(started('vm'), { 'target-role': 'Stopped' }, unprobed);
    expect(waitsFor(decision, 'web_start_0')).toContain('vm_stop_0 on a');
  });

  test('has its virtual machine probed before anything starts', () => {
    const decision = decide('', { 'target-role': 'Stopped' }, unprobed);
    expect(waitsFor(decision, 'web_start_0')).toEqual(
      expect.arrayContaining(['vm_monitor_0 on a', 'vm_monitor_0 on b']),
    );
  });
});
