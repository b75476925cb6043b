import { type Cib, diff, emptyCopyRecord, exportCib, importCib } from '@systole/cib';
import { describe, expect, test } from 'vitest';
import { cibForOutside } from '../src/reads-from-outside.ts';
import { refusalFromOutside } from '../src/writes-from-outside.ts';
import type { NodeRequest } from '../../node/src/index.ts';
import { readClusterState } from '../../../test/support/engine.ts';

const pairs = (id: string, values: Readonly<Record<string, string>>, element = 'instance_attributes'): string =>
  `<${element} id="${id}">${Object.entries(values)
    .map(([name, value]) => `<nvpair id="${id}-${name}" name="${name}" value="${value}"/>`)
    .join('')}</${element}>`;

const started = (id: string, agent: string): string =>
  `<lrm_resource id="${id}" ${agent}><lrm_rsc_op id="${id}_last_0" operation="start" interval="0" call-id="1" rc-code="0"
     op-status="0" transition-key="1:1:0:x" op-digest="digest-of-${id}"/></lrm_resource>`;

const state = (name: string, histories: string, more = ''): string =>
  `<node_state id="${name}" uname="${name}" in_ccm="true" crmd="online" join="member" expected="member" ${more}>
     <lrm id="${name}"><lrm_resources>${histories}</lrm_resources></lrm></node_state>`;

const dummy = 'class="ocf" provider="heartbeat" type="Dummy"';
const remote = 'class="ocf" provider="pacemaker" type="remote"';
const ipmi = 'class="stonith" type="fence_ipmilan"';

/** The remote node r1 and the member n1 run the promotable clone db. The member n2 runs web. */
function cluster({
  options = {},
  nodes = '',
}: { options?: Readonly<Record<string, string>>; nodes?: string } = {}): Cib {
  const imported =
    importCib(`<cib validate-with="pacemaker-3.9" admin_epoch="0" epoch="1" num_updates="0" have-quorum="1">
    <configuration>
      <crm_config>${pairs('options', { 'stonith-enabled': 'true', ...options }, 'cluster_property_set')}</crm_config>
      <nodes><node id="n1" uname="n1"/>${nodes.includes('id="n2"') ? '' : '<node id="n2" uname="n2"/>'}${nodes}</nodes>
      <resources>
        <primitive id="r1" ${remote}/>
        <primitive id="power" ${ipmi}>${pairs('power-p', { login: 'FenceUser', x: 'FenceWord', pcmk_host_list: 'n1' })}
          <instance_attributes id="power-shared"><nvpair id-ref="web-p-shared" name="passwd"/></instance_attributes></primitive>
        <primitive id="web" ${dummy}>${pairs('web-p', { passwd: 'WebWord', shared: 'SharedWord', port: '8080' })}</primitive>
        <clone id="dbs">${pairs('dbs-m', { promotable: 'true' }, 'meta_attributes')}
          <primitive id="db" ${dummy}>${pairs('db-p', { passwd: 'DbWord' })}</primitive></clone>
      </resources><constraints/>
    </configuration>
    <status>
      ${state('n1', started('r1', remote) + started('db', dummy) + started('power', ipmi))}
      ${state('n2', started('web', dummy))}
      ${state('r1', started('db', dummy), 'remote_node="true"')}
    </status></cib>`);
  if (!imported.ok) throw new Error(imported.error.message);
  return imported.value.cib;
}

const cib = cluster();
const may = (request: NodeRequest): boolean =>
  refusalFromOutside(request, { node: 'r1', cib, clusterState: () => readClusterState(cib, 0) }) === undefined;
const mayChange = (after: Cib): boolean => may({ type: 'change', change: diff(cib, after), user: 'root' });

describe('a remote node', () => {
  test.each([
    ['r1', 'pingd', true],
    ['r1', 'standby', true],
    ['r1', '#health-disk', true],
    ['r1', '#fencing-failures', false],
    ['n1', 'terminate', false],
    ['n1', 'standby', false],
    ['n1', 'pingd', false],
    ['n1', 'fail-count-db#start_0', false],
    ['n1', 'master-db', true],
    ['n2', 'master-db', false],
  ])('writing to %s the attribute %s is allowed: %s', (node, name, isAllowed) => {
    expect(may({ type: 'setAttributes', node, values: { [name]: '1' } })).toBe(isAllowed);
    if (node === 'n1' || name.includes('#')) return;
    const type = node === 'r1' ? 'type="remote"' : '';
    const nodes = `<node id="${node}" uname="${node}" ${type}>${pairs('new', { [name]: '1' })}</node>`;
    expect(mayChange(cluster({ nodes }))).toBe(isAllowed);
  });

  test('cannot put a member into standby permanently, rename it, or add a member', () => {
    expect(mayChange(cluster({ nodes: `<node id="n2" uname="n2">${pairs('a', { standby: 'on' })}</node>` }))).toBe(
      false,
    );
    expect(mayChange(cluster({ nodes: '<node id="n2" uname="other"/>' }))).toBe(false);
    expect(mayChange(cluster({ nodes: '<node id="n3" uname="n3"/>' }))).toBe(false);
  });

  test('writes only the replication note among the cluster options', () => {
    expect(mayChange(cluster({ options: { redis_REPL_INFO: 'n1' } }))).toBe(true);
    expect(mayChange(cluster({ options: { redis_REPL_INFO: 'n1', 'stonith-enabled': 'false' } }))).toBe(false);
    expect(mayChange(cluster({ options: { 'maintenance-mode': 'true' } }))).toBe(false);
  });

  test('can clean up only on itself, and cannot fence', () => {
    expect(may({ type: 'cleanUp', isWhole: false, node: 'r1' })).toBe(true);
    expect(may({ type: 'cleanUp', isWhole: false, node: 'n1' })).toBe(false);
    expect(may({ type: 'fence', target: 'n1', action: 'off', user: 'root' })).toBe(false);
  });

  test('reads the secrets of its own resources, and no fence credentials', () => {
    const shown = exportCib(cibForOutside(cib, 'r1'));
    const words = [
      'FenceUser',
      'FenceWord',
      'SharedWord',
      'WebWord',
      'digest-of-power',
      'DbWord',
      '8080',
      'value="n1"',
    ];
    expect(words.filter((word) => exportCib(cib).includes(word))).toEqual(words);
    expect(words.filter((word) => shown.includes(word))).toEqual(['DbWord', '8080', 'value="n1"']);
  });
});

test.for([
  ['db', undefined],
  ['web', 'may change only the records of the databases that it runs'],
] as const)('a remote node that replaces the record of the copies of %s is refused: %s', ([resource, refusal]) => {
  const cib = { ...cluster(), status: { ...cluster().status, copies: {} } };
  const change = diff(cib, { ...cib, status: { ...cib.status, copies: { [resource]: emptyCopyRecord } } });
  const writer = { node: 'r1', cib, clusterState: () => readClusterState(cib, 0) };
  expect(refusalFromOutside({ type: 'change', change, user: 'root' }, writer)).toBe(refusal);
});
