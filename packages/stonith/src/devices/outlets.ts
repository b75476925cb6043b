/**
 * Finds nodes that would be fenced through the same address and plug. At most one of them is the machine that the device
 * switches, so fencing another would take down a healthy node and leave the real target running.
 *
 * Admission control refuses such a configuration, and the fencer does not use the device if one is stored.
 */
import { fenceParameters, type FencingLevel, isFenceHost, optionValue, parseBoolean } from '@systole/cib';
import { sh, sortedEntries } from '@systole/kernel';
import type { AgentDescription } from '@systole/ra';
import type { FencerNode } from '../contract/contract.ts';
import { agentParameter, currentName, fixedTarget } from './agent-input.ts';
import { type DeviceDefinition as Device, portOf } from './device.ts';
import { familyOf } from './known-agents.ts';
import { levelsFor } from './topology.ts';

/** The names under which `fence_ipmilan` is installed. They reach a BMC in the same way. */
const ipmiAgents = /^fence_(?:ipmilan|ipmilanplus|ilo[345]|imm|idrac)$/;

/** The parameters, other than the address, with which an agent for one machine selects it. */
const machineSelectors = new Set(['ipport', 'systems_uri', 'target']);

/** Parameters that affect how an agent works, but not which machine it switches. */
const tuningParameter =
  /^(?:pcmk_.*|action|delay|method|plug|port|port_as_ip|power_wait|retry_on|stonith_status_sleep|verbose.*|debug.*|quiet|.*_timeout|.*_path)$/;

/** Parameters for logging in. They select the machine only if there is no address, as with a cloud account. */
const loginParameter =
  /^(?:username|login|passw(?:or)?d(?:_script)?|identity_file|lanplus|cipher|auth|privlvl|hexadecimal_kg|use_sudo|sudo|ssl.*)$/;

/** Whether the agent switches the one machine at its address. For an unknown agent, `port_as_ip` indicates that. */
export function isSingleMachine({ agent }: Device, description?: AgentDescription): boolean {
  const family = familyOf(agent);
  if (family !== undefined) return family === 'bmc';
  return description?.parameters.some(({ name }) => name === 'port_as_ip') === true;
}

/** Whether the device switches the same machine, whichever node it is asked to fence. */
export const ignoresTarget = (device: Device, description?: AgentDescription): boolean =>
  fixedPlug(device, description) !== undefined ||
  (isSingleMachine(device, description) && !isPlugAddress(device) && !isPlugSelector(device));

/** A configured plug selects the machine even if `pcmk_host_argument` passes the target in another way. */
export function fixedPlug(device: Device, description?: AgentDescription): string | undefined {
  const other = 'pcmk_host_argument' in device.parameters ? fixedTarget(device, description, 'plug') : undefined;
  return (fixedTarget(device, description) ?? other)?.[1];
}

/**
 * Identifies what the device switches for a node. Equal strings mean the same outlet, also between devices. Stored
 * records contain a digest of the result, so its format must not change.
 */
export function outletsOf(device: Device, description: AgentDescription | undefined, node: string): readonly string[] {
  const { id, agent } = device;
  // The value of a secret is not known here, so it is assumed to differ between devices.
  const parameters = Object.fromEntries(
    Object.entries(device.parameters).map(([name, value]) => [name, value === 'lrm://' ? `secret of ${id}` : value]),
  );
  const { ipaddr: _deprecated, ip: _current, ...others } = parameters;
  const ip = agentParameter({ ...device, parameters }, 'ip');
  const plugs = (fixedPlug({ ...device, parameters }, description) ?? portOf(device, node)).split(
    agentParameter(device, 'plug_separator') ?? ',',
  );
  const isIpmi = ipmiAgents.test(agent.type);
  const settings = sortedEntries(new Map(Object.entries(others))).filter(
    ([name, value]) =>
      !tuningParameter.test(name) &&
      !(ip !== undefined && loginParameter.test(name)) &&
      value !==
        (isIpmi && name === 'ipport' ? '623' : description?.parameters.find((one) => one.name === name)?.default),
  );
  const outlet = (address: string | undefined, plug: string): string =>
    JSON.stringify([isIpmi ? 'ipmi' : agent.type, address?.toLowerCase(), settings, plug]);
  if (!isSingleMachine(device, description) || isPlugSelector(device)) return plugs.map((plug) => outlet(ip, plug));
  return isPlugAddress(device) ? plugs.map((plug) => outlet(plug, '')) : [outlet(ip, '')];
}

export interface SharedOutlet {
  /** The two nodes, in the order given, each with its device. The devices may be the same. */
  readonly users: readonly [OutletUser, OutletUser];
  /** False if the configuration shows that the sharing is intended. The devices are then used. */
  readonly isMistake: boolean;
  readonly text: string;
  readonly fix: string;
}

interface OutletUser {
  readonly node: string;
  readonly device: Device;
  /** The devices in the node's earlier levels. */
  readonly triedFirst: readonly Device[];
}

/** Returns the pairs of nodes that share an outlet, except where it is a declared fallback for both. */
export function sharedOutlets(
  devices: readonly Device[],
  levels: readonly FencingLevel[],
  nodes: readonly FencerNode[],
  describe: (device: Device) => AgentDescription | undefined,
): readonly SharedOutlet[] {
  const users = new Map<string, OutletUser[]>();
  const shared = new Map<string, SharedOutlet>();
  for (const user of nodes.flatMap(({ name }) => usersFor(name, devices, levelsFor(name, levels, nodes)))) {
    const description = describe(user.device);
    for (const outlet of outletsOf(withCurrentNames(user.device), description, user.node)) {
      const earlier = users.get(outlet) ?? [];
      for (const other of earlier.filter(({ node }) => node !== user.node)) {
        const pair = judge(other, user, description);
        if (pair !== undefined) shared.set(pair.text, pair);
      }
      users.set(outlet, [...earlier, user]);
    }
  }
  return [...shared.values()];
}

/** A node with fencing levels uses only the devices in them. */
function usersFor(
  node: string,
  devices: readonly Device[],
  levels: readonly (readonly string[])[],
): readonly OutletUser[] {
  return devices.flatMap((device) => {
    const isListed = device.parameters['pcmk_host_check'] === 'none' || isFenceHost(device.parameters, node);
    const index = levels.findIndex((level) => level.includes(device.id));
    if (!isListed || (levels.length > 0 && index < 0)) return [];
    const before = new Set(levels.slice(0, index).flat());
    return [{ node, device, triedFirst: devices.filter(({ id }) => before.has(id)) }];
  });
}

/** `port` is kept, because its meaning depends on the agent and the host map. */
const withCurrentNames = (device: Device): Device => ({
  ...device,
  parameters: Object.fromEntries(
    Object.entries(device.parameters).map(([name, value]) => [name === 'port' ? name : currentName(name), value]),
  ),
});

const isDeclared = ({ device }: OutletUser): boolean =>
  optionValue(fenceParameters.pcmk_shared_plug, device.parameters['pcmk_shared_plug']);

/** A BMC or PDU in a level after a hypervisor's agent powers the host of the guest. */
const isHostFallback = ({ device, triedFirst }: OutletUser): boolean =>
  ['bmc', 'pdu'].includes(familyOf(device.agent) ?? '') &&
  triedFirst.some(({ agent }) => familyOf(agent) === 'hypervisor');

function judge(first: OutletUser, second: OutletUser, description?: AgentDescription): SharedOutlet | undefined {
  const users = [first, second] as const;
  if (!users.every((user) => isDeclared(user) || isHostFallback(user))) {
    const { text, fix } = explain(first, second, description);
    const exception = 'if the nodes really share one machine or outlet, set pcmk_shared_plug=true';
    return { users, isMistake: true, text, fix: `${fix}; ${exception}` };
  }
  const text = `fencing ${second.node} through ${second.device.id} also powers off ${first.node}`;
  const undeclared = users.find((user) => !isDeclared(user));
  if (undeclared !== undefined) {
    const command = sh`systole resource param ${undeclared.device.id} set pcmk_shared_plug true`;
    return { users, isMistake: false, text, fix: `if both are guests of that machine, run: ${command}` };
  }
  if (users.every(({ triedFirst }) => triedFirst.length > 0)) return undefined;
  return { users, isMistake: false, text, fix: 'give each node a device of its own in an earlier fencing level' };
}

/** The text names neither the address nor other nodes, so that it stays the same until the pair is repaired. */
function explain(
  first: OutletUser,
  second: OutletUser,
  description: AgentDescription | undefined,
): Pick<SharedOutlet, 'text' | 'fix'> {
  const { id, agent } = second.device;
  const both = [first.node, second.node].toSorted().join(' and ');
  if (first.device.id !== id) {
    const ids = [first.device.id, id].toSorted().join(' and ');
    return {
      text: `fence devices ${ids} have the same address and plug, so they would switch the same machine for ${both}`,
      fix: 'correct the address or the plug of the device that is wrong',
    };
  }
  if (isSingleMachine(second.device, description) && !isPlugAddress(second.device))
    return {
      text: `fence device ${id} is configured for both ${both}, but ${agent.type} controls only the one machine at its address`,
      fix: "create one device per node, each with the address of that node's BMC and pcmk_host_list=NODE",
    };
  return {
    text: `fence device ${id} uses the same plug for ${both}`,
    fix: 'give each node its own plug in pcmk_host_map, and remove any plug or port parameter',
  };
}

const hostArgument = ({ parameters }: Device): string => currentName(parameters['pcmk_host_argument'] ?? '');

/** Whether an agent for one machine takes that machine's address from the plug. */
const isPlugAddress = (device: Device): boolean =>
  parseBoolean(agentParameter(device, 'port_as_ip') ?? '') === true ||
  (hostArgument(device) === 'ip' && fixedTarget(device) === undefined);

/** Whether the plug selects one of several machines at the address, such as a Redfish system. */
const isPlugSelector = (device: Device): boolean => machineSelectors.has(hostArgument(device));
