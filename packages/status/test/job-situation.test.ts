/** What a member concludes about a job from its CIB. */
import { importCib } from '@systole/cib';
import { expect, test } from 'vitest';
import { jobSituation } from '../src/job-situation.ts';
import type { StatusSources } from '../src/status-sources.ts';

const member = 'in_ccm="true" crmd="online" join="member" expected="member"';
const lost = 'in_ccm="false" crmd="offline" join="down" expected="member"';
const down = 'in_ccm="false" crmd="offline" join="down" expected="down"';

const operation = (name: string, isPending = false): string =>
  `<lrm_rsc_op id="dump_last_0" operation="${name}" interval="0" ${isPending ? 'call-id="-1" rc-code="193" op-status="-1"' : 'call-id="5" rc-code="0" op-status="0"'}/>`;
const agent = 'id="dump" class="ocf" provider="systole" type="job"';
const state = (name: string, presence: string, last: string): string =>
  `<node_state id="${name}" uname="${name}" ${presence}><lrm id="${name}"><lrm_resources>${last && `<lrm_resource ${agent}>${last}</lrm_resource>`}</lrm_resources></lrm></node_state>`;
const pair = (kind: string, text: string): string => {
  const [name, value] = text.split('=');
  return text && `<${kind} id="${kind}"><nvpair id="${name}" name="${name}" value="${value}"/></${kind}>`;
};

function situation({
  own = operation('start'),
  peer = member,
  ofPeer = '',
  meta = '',
  attribute = '',
  isTwoNodeMode = false,
  quorum = 'held',
  isAgreed = true,
} = {}) {
  const imported = importCib(`<cib><configuration><crm_config/>
<nodes><node id="n1" uname="n1">${pair('instance_attributes', attribute)}</node><node id="n2" uname="n2"/></nodes>
<resources><primitive ${agent}>${pair('meta_attributes', meta)}</primitive></resources><constraints/></configuration>
<status>${state('n1', member, own)}${state('n2', peer, ofPeer)}</status></cib>`);
  if (!imported.ok) throw new Error('no CIB');
  const controller = { state: { quorum, isAgreed, dc: 'n1' } };
  const node = { cib: imported.value.cib, self: 'n1', controller, isTwoNodeMode } as unknown as StatusSources['node'];
  return jobSituation({ node, wall: () => 0, timeZone: 'UTC' }, 'dump');
}

test('a member does nothing without quorum, or before the members agree on the CIB', () => {
  expect(situation({ quorum: 'lost' })).toBeUndefined();
  expect(situation({ isAgreed: false })).toBeUndefined();
});

test('a holder is a member on which the job has started, and is not stopping', () => {
  expect(situation({ peer: lost, ofPeer: operation('start') })?.holders).toEqual(['n1']);
  for (const own of [operation('start', true), operation('stop', true), operation('stop')])
    expect(situation({ own })?.holders).toEqual([]);
});

test('a node is gone once it is fenced, or has stopped the job and shut down', () => {
  expect(situation()?.isGone('n2')).toBe(false);
  expect(situation({ peer: lost })?.isGone('n2')).toBe(false);
  expect(situation({ peer: down, ofPeer: operation('start') })?.isGone('n2')).toBe(false);
  expect(situation({ peer: down })?.isGone('n2')).toBe(true);
  expect(situation()?.isGone('removed')).toBe(true);
});

test('one of two nodes starts no run until the other is fenced', () => {
  expect(situation({ peer: lost })?.mayStart()).toBe(true);
  expect(situation({ peer: lost, isTwoNodeMode: true })?.mayStart()).toBe(false);
  expect(situation({ peer: down, isTwoNodeMode: true })?.mayStart()).toBe(true);
});

test.for([
  { meta: 'target-role=Stopped' },
  { meta: 'is-managed=false' },
  { attribute: 'standby=on' },
  { attribute: 'maintenance=on' },
])('no run starts with %o', (setting) => {
  expect(situation(setting)?.mayStart()).toBe(false);
});
