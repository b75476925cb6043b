/**
 * Finds nodes that would be fenced through the same address and plug. At most one of them is the machine that the device
 * switches, so fencing another would take down a healthy node and leave the real target running.
 *
 * Admission control refuses such a configuration, and the fencer does not use the device if one is stored.
 */
import { type FencingLevel, isFenceHost, parseBoolean } from '@systole/cib';
import { sortedEntries } from '@systole/kernel';
import type { AgentDescription } from '@systole/ra';
import type { FencerNode } from '../contract/contract.ts';
import { type DeviceDefinition as Device, portOf, targetArgument } from './device.ts';
import { levelsFor } from './topology.ts';

/** The names under which `fence_ipmilan` is installed. They reach a BMC in the same way. */
const ipmiAgents = /^fence_(?:ipmilan|ipmilanplus|ilo[345]|imm|idrac)$/;

/** The most common agents for one machine, for nodes on which their metadata is not available. */
const singleMachineAgents = /^fence_(?:ipmilan|ipmilanplus|ilo[2-5]?|ilo[345]?_ssh|imm|idrac|redfish|amt)$/;

/** Parameters that affect how an agent works, but not which machine it switches. */
const tuningParameter =
  /^(?:pcmk_.*|action|delay|method|plug|port|port_as_ip|power_wait|retry_on|stonith_status_sleep|verbose.*|debug.*|quiet|.*_timeout|.*_path)$/;

/** Parameters for logging in. They select the machine only if there is no address, as with a cloud account. */
const loginParameter =
  /^(?:username|login|passw(?:or)?d(?:_script)?|identity_file|lanplus|cipher|auth|privlvl|hexadecimal_kg|use_sudo|sudo|ssl.*)$/;

/** Whether the agent switches the one machine at its address. The fence-agents library gives those `port_as_ip`. */
export const isSingleMachine = ({ agent }: Device, description?: AgentDescription): boolean =>
  description?.parameters.some(({ name }) => name === 'port_as_ip') ?? singleMachineAgents.test(agent.type);

/** Identifies what the device switches for a node. Equal strings mean the same outlet, also between devices. */
export function outletsOf(device: Device, description: AgentDescription | undefined, node: string): readonly string[] {
  const { id, agent } = device;
  // The value of a secret is not known here, so it is assumed to differ between devices.
  const parameters = Object.fromEntries(
    Object.entries(device.parameters).map(([name, value]) => [name, value === 'lrm://' ? `secret of ${id}` : value]),
  );
  const { ipaddr, ip = ipaddr, ...others } = parameters;
  const argument = targetArgument(device, description);
  // `port` is the deprecated name of `plug`. A configured value overrides the target.
  const names =
    argument === 'plug' || argument === 'port' || 'pcmk_host_argument' in parameters ? ['plug', 'port'] : [];
  const fixed = [argument ?? '', ...names]
    .map((name) => parameters[name])
    .find((value) => value !== undefined && value !== 'dynamic');
  // The plugins of cluster-glue always receive the target, whatever their parameters are called.
  const plugs = ((agent.type.includes('/') ? undefined : fixed) ?? portOf(device, node)).split(',');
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
  if (!isSingleMachine(device, description)) return plugs.map((plug) => outlet(ip, plug));
  return isPlugAddress(device) ? plugs.map((plug) => outlet(plug, '')) : [outlet(ip, '')];
}

export interface SharedOutlet {
  /** The two nodes, in the order given, each with its device. The devices may be the same. */
  readonly users: readonly [OutletUser, OutletUser];
  readonly text: string;
  readonly fix: string;
}

interface OutletUser {
  readonly node: string;
  readonly device: Device;
}

/** Returns every pair of nodes that share an outlet. A node with fencing levels uses only the devices in them. */
export function sharedOutlets(
  devices: readonly Device[],
  levels: readonly FencingLevel[],
  nodes: readonly FencerNode[],
  describe: (device: Device) => AgentDescription | undefined,
): readonly SharedOutlet[] {
  const users = new Map<string, OutletUser[]>();
  const shared = new Map<string, SharedOutlet>();
  for (const { name: node } of nodes) {
    const own = levelsFor(node, levels, nodes).flat();
    for (const device of devices) {
      const isListed = device.parameters['pcmk_host_check'] === 'none' || isFenceHost(device.parameters, node);
      if (!isListed || (own.length > 0 && !own.includes(device.id))) continue;
      for (const outlet of outletsOf(device, describe(device), node)) {
        const earlier = users.get(outlet) ?? [];
        for (const other of earlier.filter((one) => one.node !== node)) {
          const pair = explain(other, { node, device }, describe(device));
          shared.set(pair.text, pair);
        }
        users.set(outlet, [...earlier, { node, device }]);
      }
    }
  }
  return [...shared.values()];
}

/** The text names neither the address nor other nodes, so that it stays the same until the pair is repaired. */
function explain(first: OutletUser, second: OutletUser, description: AgentDescription | undefined): SharedOutlet {
  const users = [first, second] as const;
  const { id, agent } = second.device;
  const both = [first.node, second.node].toSorted().join(' and ');
  if (first.device.id !== id) {
    const ids = [first.device.id, id].toSorted().join(' and ');
    return {
      users,
      text: `fence devices ${ids} have the same address and plug, so they would switch the same machine for ${both}`,
      fix: 'correct the address or the plug of the device that is wrong',
    };
  }
  if (isSingleMachine(second.device, description) && !isPlugAddress(second.device))
    return {
      users,
      text: `fence device ${id} is configured for both ${both}, but ${agent.type} controls only the one machine at its address`,
      fix: "create one device per node, each with the address of that node's BMC and pcmk_host_list=NODE",
    };
  return {
    users,
    text: `fence device ${id} uses the same plug for ${both}`,
    fix: 'give each node its own plug in pcmk_host_map, and remove any plug or port parameter',
  };
}

/** Whether an agent for one machine takes that machine's address from the plug. */
function isPlugAddress(device: Device): boolean {
  const { port_as_ip: portAsIp = '', pcmk_host_argument: argument = '' } = device.parameters;
  return (
    parseBoolean(portAsIp) === true ||
    (['ip', 'ipaddr'].includes(argument) && (device.parameters[argument] ?? 'dynamic') === 'dynamic')
  );
}
