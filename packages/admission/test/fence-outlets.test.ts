import type { Override } from '@systole/api';
import { type Configuration, emptyCib } from '@systole/cib';
import { parseDescription } from '@systole/ra';
import { expect, test } from 'vitest';
import { configured } from '../../diagnostics/test/support.ts';
import { admitChange } from '../src/admit-change.ts';
import { lint } from '../src/lint/lint.ts';
import type { AgentLookup } from '../src/lint/parameters.ts';

/** `fence_bmc` controls one machine, and `fence_pdu` several. No other agent is installed. */
const agents: AgentLookup = ({ type }) => {
  const names = { fence_bmc: 'ip ipport username plug port port_as_ip', fence_pdu: 'ip plug port' }[type];
  if (names === undefined) return { type: 'absent', installed: () => [] };
  const parameters = names.replaceAll(/\w+/g, '<parameter name="$&"/>');
  const parsed = parseDescription(
    `<resource-agent name="${type}"><parameters>${parameters}</parameters></resource-agent>`,
  );
  return parsed.ok ? { type: 'described', description: parsed.value } : expect.unreachable();
};

const nodes = configured('node n1\nnode n2\nnode n3');
const devices = (...lines: readonly string[]): string =>
  lines.map((line, index) => `primitive p${index + 1} stonith:${line.replace(' ', ' params ')}`).join('\n');

function errorsOf(before: Configuration, after: Configuration, override?: Override): string {
  const facts = { now: 0, agents, ...(override === undefined ? {} : { override }) };
  const { errors } = admitChange({ ...emptyCib, configuration: before }, { ...emptyCib, configuration: after }, facts);
  return errors.map(({ text }) => text).join('\n');
}

const oneMachine = 'controls only the one machine at its address';

test.for([
  [devices('fence_bmc ip=b1 pcmk_host_list="n1 n3"'), `both n1 and n3, but fence_bmc ${oneMachine}`],
  [devices('fence_bmc ip=b1 pcmk_host_map="n1:1;n2:2"'), oneMachine],
  [devices('fence_bmc ip=b1'), oneMachine],
  [devices('fence_bmc ip=b1 pcmk_host_list=n1 pcmk_host_check=none'), oneMachine],
  [devices('fence_ipmilan ip=b1 pcmk_host_list=n1,n2'), oneMachine],
  [devices('fence_bmc port_as_ip=1 pcmk_host_map="n1:b1;n2:b1"'), 'the same plug for n1 and n2'],
  [devices('fence_pdu ip=a pcmk_host_map="n1:1,2;n2:2,3"'), 'the same plug for n1 and n2'],
  [devices('fence_pdu ip=a plug=1 pcmk_host_list="n1 n2"'), 'the same plug for n1 and n2'],
  [devices('fence_pdu ip=a port=1 pcmk_host_list=n1', 'fence_pdu ip=a pcmk_host_map=n2:1'), 'p1 and p2 have the same'],
  [
    devices('fence_bmc ip=b1 username=a pcmk_host_list=n1', 'fence_bmc ip=B1 username=b pcmk_host_list=n2'),
    'p1 and p2',
  ],
  [devices('fence_ipmilan ipaddr=b1 pcmk_host_list=n1', 'fence_idrac ip=b1 ipport=623 pcmk_host_list=n2'), 'p1 and p2'],
  [devices('fence_pdu ip=a port=n1 pcmk_host_list="n1 n2"'), 'the same plug for n1 and n2'],
  [devices('fence_pdu ip=a port=vm'), 'the same plug for n1 and n2'],
  [
    devices(
      'fence_redfish ip=a systems-uri=/1 pcmk_host_list=n1',
      'fence_redfish ipaddr=a systems_uri=/1 pcmk_host_list=n2',
    ),
    'p1 and p2',
  ],
  [`${devices('fence_kdump timeout=9', 'fence_ipmilan ip=b1')}\nfencing_topology p1 p2`, oneMachine],
])('is refused, even with --force, but can be imported: %s', ([script = '', message = '']) => {
  const after = configured(script, nodes);
  expect(errorsOf(nodes, after, 'force')).toContain(message);
  expect(errorsOf(nodes, after, 'import')).toBe('');
});

test.for([
  devices('fence_bmc ip=b1 pcmk_host_list=n1', 'fence_bmc ip=b2 pcmk_host_list=n2'),
  devices('fence_bmc ip=host ipport=6231 pcmk_host_list=n1', 'fence_bmc ip=host ipport=6232 pcmk_host_list=n2'),
  devices('fence_bmc ip=lrm:// pcmk_host_list=n1', 'fence_bmc ip=lrm:// pcmk_host_list=n2'),
  devices('fence_bmc port_as_ip=1 pcmk_host_map="n1:b1;n2:b2"'),
  devices('fence_bmc pcmk_host_argument=ip pcmk_host_map="n1:b1;n2:b2"'),
  devices('fence_bmc ip=b1 pcmk_host_list="n1 n1.example.com"'),
  devices('fence_bmc ip=b1 pcmk_host_list=n1', 'fence_bmc ip=b1 pcmk_host_list=n1'),
  devices('fence_pdu ip=a', 'fence_pdu ip=b pcmk_host_map="n1:1;n2:2"', 'fence_pdu ip=c pcmk_host_map="n1:2;n2:1"'),
  `${devices('fence_bmc ip=b1', 'fence_bmc ip=b2', 'fence_bmc ip=b3')}\nfencing_topology n1: p1 n2: p2 n3: p3`,
  devices('fence_gce port=n1 zone=a', 'fence_gce port=n2 zone=a', 'fence_gce plug=n3 zone=b'),
  devices('fence_pdu ip=a port=443 pcmk_host_map="n1:1;n2:2"'),
  devices(String.raw`fence_pdu ip=a pcmk_host_map="n1:Web\ 1;n2:Web\ 2"`),
  devices('fence_redfish ip=a pcmk_host_argument=systems_uri pcmk_host_map="n1:/1;n2:/2"'),
  devices('fence_bmc ip=host pcmk_host_list="n1 n2" pcmk_shared_plug=true'),
  `${devices('fence_virsh ip=host', 'fence_ipmilan ip=b1 pcmk_host_list="n1 n2"')}\nfencing_topology n1: p1 p2 n2: p1 p2`,
])('is accepted: %s', (script) => {
  expect(errorsOf(nodes, configured(script, nodes))).toBe('');
});

test('a stored mistake is reported by verify, and blocks neither other changes nor a partial repair', () => {
  const listing = (hosts: string): Configuration =>
    configured(devices(`fence_ipmilan ip=b1 pcmk_host_list="${hosts}"`), nodes);
  const stored = listing('n1 n2 n3');
  expect(lint(stored, 0).filter(({ level, text }) => level === 'error' && text.includes(oneMachine))).toHaveLength(3);
  expect(errorsOf(stored, configured('primitive web Dummy', stored))).toBe('');
  expect(errorsOf(stored, listing('n1 n2'))).toBe('');
});
