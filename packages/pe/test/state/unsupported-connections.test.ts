import { type Cib, importCib, policyInput } from '@systole/cib';
import { describe, expect, test } from 'vitest';
import { schedule } from '../support/checked.ts';
import { applyTransition, explain, summarize } from '@systole/pe';
import { dummy, meta, noon } from '../support/cluster.ts';

const remote = '<primitive id="r1" class="ocf" provider="pacemaker" type="remote"/>';
const device = '<primitive id="power" class="stonith" type="fence_test"/>';
const bundle = `<bundle id="cache"><podman image="x" replicas="1"/><network ip-range-start="192.0.2.9"/>${dummy('memory')}</bundle>`;

/** A two-member cluster whose only history is the given `<lrm_resource>` elements on node a. */
function cluster(resources: string, more: { constraints?: string; history?: string; states?: string } = {}): Cib {
  const member = 'in_ccm="true" crmd="online" join="member" expected="member"';
  const { constraints = '', history = '', states = '' } = more;
  const imported = importCib(`<cib validate-with="pacemaker-3.9" have-quorum="1"><configuration><crm_config/>
    <nodes><node id="1" uname="a"/><node id="2" uname="b"/></nodes>
    <resources>${device}${resources}</resources><constraints>${constraints}</constraints></configuration><status>
    <node_state id="1" uname="a" ${member}><lrm id="1"><lrm_resources>${history}</lrm_resources></lrm></node_state>
    <node_state id="2" uname="b" ${member}><lrm id="2"><lrm_resources/></lrm></node_state>${states}</status></cib>`);
  if (!imported.ok) throw new Error(imported.error.message);
  return imported.value.cib;
}

const record = (resource: string, operation: string, exit: number, expected: number): string =>
  `<lrm_rsc_op id="${resource}_last_0" operation_key="${resource}_${operation}_0" operation="${operation}" interval="0" call-id="5"
    rc-code="${exit}" op-status="0" transition-key="1:1:${expected}:t" transition-magic="0:${exit};1:1:${expected}:t" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" last-rc-change="${noon / 1000 - 60}"/>`;

/** The placeholder agent gives this result for every operation. */
const failedProbe = `<lrm_resource id="r1" class="ocf" provider="pacemaker" type="remote">${record('r1', 'monitor', 1, 7)}</lrm_resource>`;

/** Remote nodes and bundles are connected unless the configuration forbids it. */
const forbidding = (cib: Cib): Cib => {
  const options = [
    { id: 'o', pairs: ['systole-remote-nodes', 'systole-bundles'].map((name) => ({ id: name, name, value: 'false' })) },
  ];
  return { ...cib, configuration: { ...cib.configuration, options } };
};

/** The real actions of successive transitions, all succeeding, until nothing is left to do. */
function plans(from: Cib): readonly (readonly string[])[] {
  const rounds: string[][] = [];
  let cib: Cib = policyInput(forbidding(from), true);
  for (let round = 0; round < 10; round++) {
    const decision = schedule(cib, { now: noon });
    const real = decision.transition.actions.filter(({ kind }) => kind !== 'pseudo');
    if (real.length === 0) return rounds;
    rounds.push(
      real.map(({ operation, key, node, kind }) => (kind === 'fence' ? `${operation} ${node}` : `${key} ${node}`)),
    );
    ({ cib } = applyTransition(cib, decision.transition, { at: noon / 1000 }));
  }
  throw new Error(`no rest: ${JSON.stringify(rounds.slice(-2))}`);
}

const actionsOf = (cib: Cib): readonly string[] => plans(cib).flat();

describe('when a cluster cannot connect to remote nodes,', () => {
  test.for([
    ['configured', remote],
    [
      'configured and not managed',
      `<primitive id="r1" class="ocf" provider="pacemaker" type="remote">${meta('r1', { 'is-managed': 'false' })}</primitive>`,
    ],
    ['deleted', ''],
  ] as const)('the node of a connection that is %s and once failed is never fenced or probed', ([, resources]) => {
    const cib = cluster(resources, { history: failedProbe });
    expect(actionsOf(cib).filter((text) => text.includes('r1'))).toEqual([]);
    // Without `systole-connections` the engine plans the endless recovery that this feature prevents.
    const unrestricted = schedule(cib, { now: noon }).transition.actions;
    expect(unrestricted.some(({ kind, node }) => kind === 'fence' && node === 'r1')).toBe(true);
  });

  test('resources recorded on the remote node cause no fencing either', () => {
    const running = `<node_state id="r1" uname="r1" remote_node="true" in_ccm="true"><lrm id="r1"><lrm_resources>
      <lrm_resource id="web" class="ocf" provider="pacemaker" type="Dummy">${record('web', 'start', 0, 0)}</lrm_resource></lrm_resources></lrm></node_state>`;
    const actions = actionsOf(cluster(remote + dummy('web'), { history: failedProbe, states: running }));
    expect(actions.filter((text) => text.includes('r1'))).toEqual([]);
    expect(actions.filter((text) => text.startsWith('web_start'))).toHaveLength(1);
  });

  test('a resource that prefers the node runs on a member, one that requires it stays stopped, and both are explained', () => {
    const constraints = `<rsc_location id="l1" rsc="web" node="r1" score="100"/>
      <rsc_location id="l2" rsc="db"><rule id="l2r" score="-INFINITY"><expression id="l2e" attribute="#uname" operation="ne" value="r1"/></rule></rsc_location>`;
    const cib = cluster(remote + dummy('web') + dummy('db'), { constraints });
    expect(actionsOf(cib).filter((text) => /start/.test(text))).toEqual(['power_start_0 a', 'web_start_0 b']);
    const decision = schedule(policyInput(forbidding(cib), true), { now: noon });
    expect(decision.messages).toEqual([
      {
        level: 'error',
        text: 'r1 is not connected: systole-remote-nodes forbids remote nodes; web is placed on members instead',
      },
    ]);
    expect(explain(decision, 'r1')?.instances[0]?.sentence).toBe(
      'r1 will not run: systole-remote-nodes forbids connections to remote nodes',
    );
    expect(explain(decision, 'db', 'r1')?.instances[0]?.nodes[0]?.sentence).toBe(
      'not possible: r1 is not connected: systole-remote-nodes forbids connections to remote nodes',
    );
  });

  test('resources ordered after the connection are blocked', () => {
    const constraints = '<rsc_order id="o" first="r1" then="web" kind="Mandatory"/>';
    expect(actionsOf(cluster(remote + dummy('web'), { constraints })).filter((text) => /start/.test(text))).toEqual([
      'power_start_0 a',
    ]);
  });
});

test('a virtual machine with remote-node runs as an ordinary resource if guests cannot be connected', () => {
  const vm = dummy('vm', meta('vm', { 'remote-node': 'g1' }));
  expect(actionsOf(cluster(vm)).filter((text) => !text.includes('power'))).toEqual([
    'vm_monitor_0 a',
    'vm_monitor_0 b',
    'vm_start_0 a',
    'vm_monitor_10000 a',
  ]);
  // The state that earlier versions left behind: the connection failed, and the machine was restarted endlessly.
  const failed = `<lrm_resource id="vm" class="ocf" provider="pacemaker" type="Dummy">${record('vm', 'start', 0, 0)}</lrm_resource>
    <lrm_resource id="g1" class="ocf" provider="pacemaker" type="remote" container="vm">${record('g1', 'start', 1, 0)}</lrm_resource>`;
  expect(actionsOf(cluster(vm, { history: failed })).filter((text) => !text.includes('power'))).toEqual([
    'vm_monitor_0 b',
    'vm_monitor_10000 a',
  ]);
});

describe('a bundle with a primitive, when such bundles are unsupported,', () => {
  test('does not start, and blocks the resources ordered after it', () => {
    const constraints = '<rsc_order id="o" first="cache" then="web" kind="Mandatory"/>';
    const actions = actionsOf(cluster(bundle + dummy('web'), { constraints }));
    expect(actions.filter((text) => /start/.test(text))).toEqual(['power_start_0 a']);
  });

  test('is stopped gracefully if an earlier version left a container running', () => {
    const started = (id: string, type: string): string =>
      `<lrm_resource id="${id}" class="ocf" provider="heartbeat" type="${type}">${record(id, 'start', 0, 0)}</lrm_resource>`;
    const history = `${started('cache-podman-0', 'podman')}${started('cache-ip-192.0.2.9', 'IPaddr2')}
      <lrm_resource id="cache-0" class="ocf" provider="pacemaker" type="remote" container="cache-podman-0">${record('cache-0', 'start', 1, 0)}</lrm_resource>`;
    for (const resources of [bundle, '']) {
      const [first = []] = plans(cluster(resources, { history }));
      expect(first.filter((text) => /stop|reboot/.test(text)).toSorted()).toEqual([
        'cache-ip-192.0.2.9_stop_0 a',
        'cache-podman-0_stop_0 a',
      ]);
    }
  });

  test('does not affect a bundle without a primitive', () => {
    const plain = '<bundle id="cache"><podman image="x" replicas="1"/></bundle>';
    expect(actionsOf(cluster(plain))).toContain('cache-podman-0_start_0 b');
  });
});

describe('a bundle with a primitive, in a live cluster,', () => {
  const starts = (cib: Cib) =>
    schedule(cib, { now: noon }).transition.actions.filter(({ key }) => /^cache-(?:podman-)?0_start/.test(key));

  test("has the same parameters as in Pacemaker, and passes the replica's name to its host", () => {
    const [live, ofFile] = [starts(policyInput(cluster(bundle), true)), starts(cluster(bundle))];
    expect(live.map(({ parameters }) => parameters)).toEqual(ofFile.map(({ parameters }) => parameters));
    expect(live.map(({ meta }) => meta['systole_replica'])).toEqual(['cache-0', 'cache-0']);
  });

  test('needs no network, and keeps its container and its connection on one member', () => {
    const constraints = '<rsc_location id="l" rsc="cache" node="r1" score="100"/>';
    const cib = cluster(remote + bundle.replace(/<network.*?>/, ''), { constraints });
    expect(
      starts(policyInput(cib, true))
        .map(({ node }) => node)
        .join(),
    ).toMatch(/^(?:a,a|b,b)$/);
  });
});

test('a summary lists no actions for unsupported connections', () => {
  const decision = schedule(policyInput(forbidding(cluster(remote, { history: failedProbe })), true), { now: noon });
  expect(summarize(decision).filter(({ rsc, node }) => rsc === 'r1' || node === 'r1')).toEqual([]);
});
