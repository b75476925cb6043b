import { parseDescription } from '@systole/ra';
import { expect, test } from 'vitest';
import { ignoresTarget, outletsOf, sharedOutlets } from '../src/devices/outlets.ts';
import { device, level } from './virtual-fencers.ts';

type Parameters = Readonly<Record<string, string>>;

const parsed = parseDescription(`<resource-agent name="any"><parameters>
  <parameter name="plug"/><parameter name="ipport"><content type="integer" default="22"/></parameter>
</parameters></resource-agent>`);
const description = parsed.ok ? parsed.value : expect.unreachable();

test.for<readonly [string, Parameters, string]>([
  ['fence_ipmilan', { ip: 'B1', ipport: '623', username: 'u', delay: '5' }, '["ipmi","b1",[],""]'],
  ['fence_ipmilan', { ip: 'b1', target: '623' }, '["ipmi","b1",[["target","623"]],""]'],
  ['fence_apc', { ip: 'a', ipport: '22' }, '["fence_apc","a",[],"n1"]'],
  ['fence_apc', { ip: 'a', ipport: '623' }, '["fence_apc","a",[["ipport","623"]],"n1"]'],
  ['fence_aws', { username: 'account' }, '["fence_aws",null,[["username","account"]],"n1"]'],
])('the stored form of the outlet of %s with %j is %s', ([agent, parameters, outlet]) => {
  expect(outletsOf(device('d', agent, parameters), description, 'n1')).toEqual([outlet]);
});

test.for<readonly [string, Parameters, boolean]>([
  ['fence_ipmilan', { ip: 'b1' }, true],
  ['fence_ipmilan', { port_as_ip: '1' }, false],
  ['fence_redfish', { ip: 'b1', pcmk_host_argument: 'systems_uri' }, false],
  ['fence_apc', { ip: 'a' }, false],
  ['fence_apc', { ip: 'a', plug: '1' }, true],
  ['fence_apc', { ip: 'a', plug: '1', pcmk_host_argument: 'nodename' }, true],
])('%s with %j always switches the same machine: %s', ([agent, parameters, expected]) => {
  expect(ignoresTarget(device('d', agent, parameters), description)).toBe(expected);
});

test.for([
  [undefined, 'fence_ipmilan', 'false', 'mistake: create one device per node'],
  [undefined, 'fence_ipmilan', 'true', 'intended: give each node a device of its own'],
  ['fence_virsh', 'fence_ipmilan', 'false', 'intended: if both are guests'],
  ['fence_virsh', 'fence_vbox', 'false', 'mistake: give each node its own plug'],
  ['fence_apc', 'fence_ipmilan', 'false', 'mistake: create one device per node'],
  ['fence_apc', 'fence_ipmilan', 'true', undefined],
] as const)('after %s, a shared %s with pcmk_shared_plug=%s gives: %s', ([first, agent, isDeclared, expected]) => {
  const shared = device('shared', agent, { ip: 'host', plug: '1', pcmk_shared_plug: isDeclared });
  const devices = first === undefined ? [shared] : [device('first', first, { ip: 'a' }), shared];
  const levels = ['n1', 'n2'].flatMap((node) => devices.map(({ id }, index) => level(node, index + 1, id)));
  const nodes = ['n1', 'n2'].map((name) => ({ name, id: name, attributes: {} }));
  const found = sharedOutlets(devices, levels, nodes, () => description);
  expect(found.map(({ isMistake, fix }) => `${isMistake ? 'mistake' : 'intended'}: ${fix}`)).toEqual(
    expected === undefined ? [] : [expect.stringContaining(expected)],
  );
});
