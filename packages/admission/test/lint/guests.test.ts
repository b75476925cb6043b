import { expect, test } from 'vitest';
import { configured } from '../../../diagnostics/test/support.ts';
import { connections } from '../../src/lint/connections.ts';

test('reports misconfigured guest nodes once guest nodes are enabled', () => {
  const guests = `
    node n1
    primitive vm0 ocf:heartbeat:VirtualDomain meta remote-node=g0
    primitive vm1 ocf:heartbeat:VirtualDomain meta remote-node=n1
    primitive vm2 ocf:heartbeat:VirtualDomain meta remote-node=vm0
    primitive vm3 ocf:heartbeat:VirtualDomain meta remote-node=g3
    primitive vm4 ocf:heartbeat:VirtualDomain meta remote-node=g3 remote-port=3121
    primitive vm5 ocf:heartbeat:VirtualDomain meta remote-node=g5
    clone all vm5
    primitive power stonith:fence_ipmilan
    location l1 vm1 10: g0
    location l2 power 10: g0`;
  const asked = configured(`${guests}\n    property systole-guest-nodes=true`);

  expect(connections(asked).map(({ level, id, text }) => `${level} ${id}: ${text}`)).toEqual([
    expect.stringMatching(/^error vm0: vm1 prefers g0, but .* another guest node/),
    expect.stringMatching(/^error vm0: power prefers g0, but .* fence devices/),
    expect.stringMatching(/^error vm1: n1 is a cluster member/),
    expect.stringMatching(/^error vm2: vm0 is a resource/),
    expect.stringMatching(/^error vm3: vm3 and vm4 both define a guest node named g3/),
    expect.stringMatching(/^warning vm4: .* port 3121 belongs to pacemaker-remoted/),
    expect.stringMatching(/^error vm5: vm5 is in a clone/),
  ]);
  expect(connections(configured(guests)).every(({ text }) => text.includes('guest nodes are not enabled'))).toBe(true);
});
