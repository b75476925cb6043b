import { parseDescription } from '@systole/ra';
import { expect, test } from 'vitest';
import { configured } from '../../../diagnostics/test/support.ts';
import { lintParameters } from '../../src/lint/parameters.ts';

const description = parseDescription(`<resource-agent name="iface"><parameters>
  <parameter name="device" required="1"/>
  <parameter name="mode" required="1"><content type="string" default="bridge"/></parameter>
  <parameter name="name"/>
</parameters></resource-agent>`);
const describeIface = () => (description.ok ? description.value : undefined);

test('a missing required parameter is an error, and an unknown one is a warning', () => {
  const configuration = configured(`
    primitive bad ocf:heartbeat:iface params devise=eth0 name=m0
    primitive good ocf:heartbeat:iface params device=eth0
    rsc_template net ocf:heartbeat:iface params device=eth0
    primitive made @net params name=m1
    primitive script lsb:iface`);
  expect(lintParameters(configuration, describeIface).map(({ level, text }) => `${level}: ${text}`)).toEqual([
    'error: bad: ocf:heartbeat:iface requires the parameter device',
    'warning: bad: ocf:heartbeat:iface has no parameter devise; did you mean "device"?',
  ]);
  expect(lintParameters(configuration, () => undefined)).toEqual([]);
});

test('a duplicate value of a unique parameter is a warning on both resources', () => {
  const address = parseDescription(`<resource-agent name="IPaddr2"><parameters>
    <parameter name="ip" unique="1"/><parameter name="nic"/>
    <parameter name="host" unique-group="place"/><parameter name="port" unique-group="place"/>
  </parameters></resource-agent>`);
  const configuration = configured(`
    primitive a IPaddr2 params ip=10.0.0.1
    primitive b IPaddr2 params ip=10.0.0.1 nic=eth0
    primitive c IPaddr2 params ip=10.0.0.2 host=x port=1
    primitive d IPaddr2 params ip=10.0.0.3 host=x port=2
    primitive e IPaddr2 params rule #uname eq n1 ip=10.0.0.2
    primitive f IPaddr2 params nic=eth0`);
  expect(lintParameters(configuration, () => (address.ok ? address.value : undefined))).toMatchObject([
    {
      level: 'warning',
      id: 'b',
      text: expect.stringMatching(/^a and b both have ip=10\.0\.0\.1, which must be unique/),
    },
  ]);
});
