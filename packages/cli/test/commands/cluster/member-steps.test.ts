/** The steps that `cluster add`, `replace` and `remove` leave to the operator. */
import { expect, test } from 'vitest';
import type { ClusterSettings } from '@systole/procedures/host';
import { type MemberChange, stepsAfterRemoval, stepsToJoin } from '../../../src/commands/cluster/member-steps.ts';
import { configured } from '../../support.ts';

const settings: ClusterSettings = {
  links: [{ id: 0, mode: 'auto', priority: 0, mtu: 1500 }],
  linkMode: 'passive',
  timing: { heartbeatMs: 50, suspectMs: 350, suspectMaxMs: 2000 },
  members: [],
  quorum: { isSettled: true },
};

const changeOf = (text: string, more: Partial<MemberChange> = {}): MemberChange => ({
  node: 'n3',
  settings,
  configuration: configured(`node n1\nnode n2\nproperty fencing-enabled=true\n${text}`),
  pair: undefined,
  ...more,
});

const device = (id: string, parameters: string): string =>
  `primitive ${id} stonith:fence_ipmilan params ${parameters}\n`;

test('a new node gets its fence device before it joins', () => {
  const steps = stepsToJoin(changeOf(device('power1', 'pcmk_host_list=n1')), ['10.0.0.3'], false);
  expect(steps.slice(0, 3)).toEqual([
    expect.stringContaining('Set up a fence device for n3'),
    expect.stringContaining('cluster token'),
    expect.stringContaining('cluster join TOKEN --node n3 --address 10.0.0.3'),
  ]);
});

test('a replacement needs its fence device checked, and its vote back', () => {
  const members = [{ name: 'n3', isOnline: false, votes: 0, addresses: {} }];
  const change = changeOf(device('power3', 'pcmk_host_list=n3'), { settings: { ...settings, members } });
  const steps = stepsToJoin(change, [], true).join('\n');
  expect(steps).toContain('power3 can fence n3');
  expect(steps).toContain('systole quorum votes n3=1');
});

test('a new node needs its own copy of each secret', () => {
  const steps = stepsToJoin(changeOf(device('power1', 'password="lrm://"')), [], false);
  expect(steps).toContain('On n3, store the secrets: systole resource secret power1 set password');
});

test('a cluster that fences by watchdog needs one on the new node, and an arbiter for a pair', () => {
  const change = changeOf('property fencing-watchdog-timeout=15s', { pair: 'twoNodeMode' });
  const steps = stepsToJoin(change, [], false).join('\n');
  expect(steps).toContain('systole sbd configure');
  expect(steps).not.toContain('Set up a fence device');
  expect(stepsAfterRemoval(change).at(-1)).toContain('add a third vote');
});

test('after a removal, only what no other node uses is to be deleted', () => {
  const text = [
    device('power3', 'pcmk_host_list=n3'),
    device('rack', 'pcmk_host_list=n1,n2,n3'),
    device('any', 'ip=10.0.1.9'),
    'location not-on-n3 power3 -inf: n3',
  ].join('');
  expect(stepsAfterRemoval(changeOf(text)).slice(0, -1)).toEqual([
    'Delete what only n3 used: systole configure delete power3 not-on-n3',
    'Remove n3 from the pcmk_host_list or pcmk_host_map of rack',
  ]);
});

test('the next steps for a pair include a fencing delay only if it has none', () => {
  const stepsWith = (delay: string): string => {
    const devices = device('power1', `pcmk_host_list=n1 ${delay}`) + device('power2', 'pcmk_host_list=n2');
    return stepsAfterRemoval(changeOf(devices, { pair: 'twoNodeMode' })).join('\n');
  };
  expect(stepsWith('')).toContain('Set a fencing delay');
  expect(stepsWith('pcmk_delay_base=15s')).not.toContain('fencing delay');
});
