import type { AgentDescription } from '@systole/ra';
import { expect, test } from 'vitest';
import { agentInput } from '../src/devices/agent-input.ts';
import { device } from './virtual-fencers.ts';

function inputFor(text: string): ReturnType<typeof agentInput> {
  const [agent = '', ...words] = text.split(' ');
  const parameters = Object.fromEntries(words.map((word) => word.split('=') as [string, string]));
  const description = {
    parameters: [{ name: 'plug' }, { name: 'port', isDeprecated: true }],
  } as unknown as AgentDescription;
  return agentInput(device('d', agent, parameters), description, 'n2');
}

test.for([
  ['fence_ipmilan ip=bmc port=623', 'n2'],
  ['fence_virsh port=22', 'n2'],
  ['fence_virsh plug=vm port=22', 'vm'],
  ['fence_apc port=22 pcmk_host_map=n2:5', '5'],
  ['fence_apc port=22 pcmk_host_list=n1,n2', 'n2'],
  ['fence_apc port=22 pcmk_host_list=n1,n2 pcmk_shared_plug=true', '22'],
  ['fence_apc port=22 pcmk_host_list=n2', '22'],
  ['fence_pve port=443 pcmk_host_list=n2', '443'],
  ['fence_virsh port=7', '7'],
  ['fence_virsh plug=22', '22'],
  ['fence_virsh port=22 pcmk_host_argument=port', '22'],
] as const)('%s addresses n2 as %s', ([text, plug]) => {
  const { parameters, target } = inputFor(text);
  expect(target?.value).toBe(plug);
  expect(parameters).not.toHaveProperty('port');
});
