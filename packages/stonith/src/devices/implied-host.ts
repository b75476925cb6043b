/**
 * Finds the node of a device that switches one fixed machine but has no host list. Vendors' guides rely on the plug or
 * on a location constraint instead. The node is added as a host list when the configuration is read, so no other code
 * needs to know about these layouts.
 */
import type { Configuration } from '@systole/cib';
import { sameName } from '@systole/kernel';
import { type DeviceDefinition, hasHostList } from './device.ts';
import { fixedPlug, ignoresTarget, isSingleMachine } from './outlets.ts';

export function withImpliedHost<Device extends DeviceDefinition>(device: Device, configuration: Configuration): Device {
  if (hasHostList(device)) return device;
  const host = namedByPlug(device, configuration) ?? onlyPossibleTarget(device, configuration);
  if (host === undefined) return device;
  return { ...device, parameters: { ...device.parameters, pcmk_host_list: host, pcmk_host_check: 'static-list' } };
}

/** A plug may omit the domain of the node's name. */
function namedByPlug(device: DeviceDefinition, { nodes }: Configuration): string | undefined {
  const plug = device.agent.type === 'external/ipmi' ? device.parameters['hostname'] : fixedPlug(device);
  if (plug === undefined) return undefined;
  const named = nodes.filter(({ name }) => sameName(name, plug) || sameName(name.replace(/\.\D.*/, ''), plug));
  return named.length === 1 ? named[0]?.name : undefined;
}

/** In a two-node cluster, a BMC that one node may not use can only serve to fence that node. */
function onlyPossibleTarget(device: DeviceDefinition, configuration: Configuration): string | undefined {
  const { nodes, constraints, fencingLevels } = configuration;
  if (nodes.length !== 2 || fencingLevels.length > 0 || !isSingleMachine(device) || !ignoresTarget(device))
    return undefined;
  // The temporary constraints of `resource move` and `resource ban` are no statement about the cabling.
  const bans = constraints.flatMap((one) =>
    one.kind === 'location' && one.resource === device.id && (one.score ?? 0) < 0 && !one.id.startsWith('cli-')
      ? [one.node]
      : [],
  );
  const banned = nodes.filter(({ name }) => bans.includes(name));
  return banned.length === 1 ? banned[0]?.name : undefined;
}
