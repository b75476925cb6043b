/**
 * What an agent receives for a target. The fencer builds its commands from this, and the configuration checks judge by
 * it, so the two cannot disagree.
 */
import { fenceParameters, optionValue, readHostList, readHostMap } from '@systole/cib';
import { defined } from '@systole/kernel';
import type { AgentDescription, FenceCall } from '@systole/ra';
import { type DeviceDefinition, portOf } from './device.ts';
import { familyOf, hasNamedPlugs, isGluePlugin, isVirtClient } from './known-agents.ts';

/** The fence-agents library accepts these deprecated names too. If it receives both names, the last one wins. */
const renamed = new Map([
  ['cmd_prompt', 'command_prompt'],
  ['debug', 'debug_file'],
  ['ipaddr', 'ip'],
  ['login', 'username'],
  ['passwd', 'password'],
  ['passwd_script', 'password_script'],
  ['port', 'plug'],
  ['secure', 'ssh'],
  ['sudo', 'use_sudo'],
]);

/** The same string for all spellings of a parameter. */
export const currentName = (name: string): string => renamed.get(name) ?? name.replaceAll('-', '_');

/** The configured value of an agent's parameter, under any of its names. */
export const agentParameter = ({ parameters }: DeviceDefinition, name: string): string | undefined =>
  Object.entries(parameters).findLast(([one]) => currentName(one) === name)?.[1];

const declared = (
  description: AgentDescription | undefined,
  name: string,
): AgentDescription['parameters'][number] | undefined => description?.parameters.find((one) => one.name === name);

/** The name of the parameter that passes the target to the agent, if it takes one. */
function targetArgument(device: DeviceDefinition, description?: AgentDescription): string | undefined {
  const explicit = device.parameters['pcmk_host_argument'];
  if (explicit !== undefined) return explicit === 'none' ? undefined : explicit;
  return description === undefined ? 'port' : ['plug', 'port'].find((name) => declared(description, name));
}

/** The configured parameters that mean the same as `argument`, as name and value. */
function settingsOf(
  { agent, parameters }: DeviceDefinition,
  description: AgentDescription | undefined,
  argument: string | undefined,
): readonly (readonly [string, string])[] {
  if (argument === undefined || isGluePlugin(agent)) return [];
  const port = declared(description, 'port');
  const isTcpPort = port?.isDeprecated === false && (port.type === 'integer' || Number(port.default) > 0);
  const meaning = (name: string): string => {
    if (name === 'port' && isTcpPort) return name;
    return name === 'domain' && isVirtClient(agent) ? 'plug' : currentName(name);
  };
  return Object.entries(parameters).filter(([name]) => meaning(name) === meaning(argument));
}

/** The usual ports of SSH, Telnet, HTTP, SNMP, HTTPS, IPMI and Proxmox VE. */
const servicePorts = new Set(['22', '23', '80', '161', '443', '623', '2222', '8006', '8080', '8443']);

/**
 * Whether `port` cannot be meant as the plug. Operators mistake it for `ipport`. The
 * value alone does not decide it, because a PDU can have an outlet 22.
 */
function isMistakenPort({ agent, parameters }: DeviceDefinition, value: string): boolean {
  const mappedPlugs = new Set(readHostMap(parameters['pcmk_host_map']).map(([, plug]) => plug));
  if (mappedPlugs.size > 1) return true;
  if (!servicePorts.has(value) || familyOf(agent) === undefined) return false;
  if (isVirtClient(agent) || (parameters['pcmk_host_argument'] ?? 'plug') !== 'plug') return false;
  const needsSeveralPlugs =
    readHostList(parameters['pcmk_host_list']).length > 1 &&
    !optionValue(fenceParameters.pcmk_shared_plug, parameters['pcmk_shared_plug']);
  return hasNamedPlugs(agent) || (mappedPlugs.size > 0 ? !mappedPlugs.has(value) : needsSeveralPlugs);
}

/** The configured parameter that the agent receives instead of the target, as name and value. */
export function fixedTarget(
  device: DeviceDefinition,
  description?: AgentDescription,
  argument = targetArgument(device, description),
): readonly [name: string, value: string] | undefined {
  return settingsOf(device, description, argument).findLast(
    ([name, value]) => value !== 'dynamic' && value !== '' && !(name === 'port' && isMistakenPort(device, value)),
  );
}

/** The parameters and the target of a call. The target parameter appears once, however it was configured. */
export function agentInput(
  device: DeviceDefinition,
  description: AgentDescription | undefined,
  node: string | undefined,
): Pick<FenceCall, 'parameters' | 'target'> {
  if (node === undefined) return { parameters: device.parameters };
  const usual = targetArgument(device, description);
  const replaced = new Set(settingsOf(device, description, usual).map(([name]) => name));
  const [name, value = portOf(device, node)] = fixedTarget(device, description) ?? [];
  const isAccepted = name !== undefined && (description === undefined || declared(description, name) !== undefined);
  return {
    parameters: Object.fromEntries(Object.entries(device.parameters).filter(([one]) => !replaced.has(one))),
    target: { node, value, ...defined({ argument: isAccepted ? name : usual }) },
  };
}
