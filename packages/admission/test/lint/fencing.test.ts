import { expect, test } from 'vitest';
import { configured } from '../../../diagnostics/test/support.ts';
import { configuredDevices } from '../../src/lint/configured-fencing.ts';
import { conflictingPlugs, unconfirmedCycles } from '../../src/lint/fence-parameters.ts';
import { splitBrainFindings } from '../../src/lint/split.ts';

const nodes = configured('node n1\nnode n2\nproperty fencing-enabled=true');

const pair = (first: string, second: string, more = ''): typeof nodes =>
  configured(
    `primitive p1 stonith:fence_ipmilan params ip=b1 pcmk_host_list=n1 ${first}
primitive p2 stonith:fence_ipmilan params ip=b2 pcmk_host_list=n2 ${second}\n${more}`,
    nodes,
  );

test.for([
  '',
  'primitive pdu stonith:fence_apc\nfencing_topology n1: p1 pdu n2: p2 pdu',
  'primitive dump stonith:fence_kdump\nfencing_topology n1: dump p1 n2: dump p2',
])("the agent's own delay decides a fence race: %s", (more) => {
  expect(splitBrainFindings(pair('', 'delay=15', more))).toEqual([]);
  expect(splitBrainFindings(pair('pcmk_delay_base=15s', 'delay=15', more))[0]?.text).toContain('same delay of 15 s');
});

test('following the advice ends the fence race, whatever delays were configured', () => {
  const settings = ['', 'delay=2', 'delay=15', 'pcmk_delay_base=15s', 'pcmk_delay_max=10', 'delay=9 pcmk_delay_max=30'];
  for (const first of settings)
    for (const second of settings) {
      const advice = splitBrainFindings(pair(first, second))[0]?.advice ?? '';
      const followed = (id: string, before: string): string =>
        [...advice.matchAll(new RegExp(`param ${id} (?:set|delete) (\\w+)(?: (\\w+))?`, 'g'))].reduce(
          (text, [, name, value]) =>
            `${text.replace(new RegExp(`\\b${name}=\\w+`), '')} ${value === undefined ? '' : `${name}=${value}`}`,
          before,
        );
      expect(splitBrainFindings(pair(followed('p1', first), followed('p2', second))), advice).toEqual([]);
    }
});

test('method=cycle is reported only if it is used', () => {
  expect(unconfirmedCycles(pair('method=Cycle', 'method=cycle pcmk_reboot_action=off'))).toMatchObject([{ id: 'p1' }]);
  expect(unconfirmedCycles(pair('method=cycle', '', 'property fencing-action=off'))).toEqual([]);
});

test('a port that contradicts the host map is reported', () => {
  const stray = configured('primitive p stonith:fence_vmware_rest params port=443 pcmk_host_map="n1:a;n2:b"', nodes);
  expect(conflictingPlugs(stray)[0]?.text).toContain('only pcmk_host_map is used');
});

test.for([
  ['fence_gce params port=n2', 'n2'],
  ['external/ipmi params hostname=n2', 'n2'],
  ['fence_gce params port=n2 pcmk_host_list=n1', 'n1'],
  ['fence_ipmilan params ip=b\nlocation l p -inf: n1', 'n1'],
  ['fence_ipmilan params ip=b\nlocation cli-ban-p-on-n1 p -inf: n1', undefined],
  ['fence_apc params ip=b\nlocation l p -inf: n1', undefined],
])('the host list of %s is %s', ([definition, hosts]) => {
  const [device] = configuredDevices(configured(`primitive p stonith:${definition}`, nodes));
  expect(device?.parameters['pcmk_host_list']).toBe(hosts);
});
