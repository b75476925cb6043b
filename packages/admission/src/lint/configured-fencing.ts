/** Reads the fence devices and their targets for the configuration checks. Values that depend on a rule are left out. */
import {
  allPrimitives,
  type Configuration,
  isFenceHost,
  nodesOutside,
  templatesIn,
  unconditionalValues,
} from '@systole/cib';
import type { FencerNode } from '@systole/stonith';
import { type DeviceDefinition, familyOf, withImpliedHost } from '@systole/stonith/devices';

export function configuredDevices(configuration: Configuration): readonly DeviceDefinition[] {
  const { resources } = configuration;
  const templates = templatesIn(resources);
  return allPrimitives(resources).flatMap(({ id, agent: own, template: base = '', parameters }) => {
    const template = templates.get(base);
    const agent = own ?? template?.agent;
    if (agent?.class !== 'stonith') return [];
    const values = [...unconditionalValues(template?.parameters ?? []), ...unconditionalValues(parameters)];
    return [withImpliedHost({ id, agent, parameters: Object.fromEntries(values) }, configuration)];
  });
}

/** The ids of the node's devices that find its machine by an address or a plug, which can outlast that machine. */
export const machineBoundDevices = (configuration: Configuration, node: string): readonly string[] =>
  configuredDevices(configuration)
    .filter(({ parameters }) => isFenceHost(parameters, node))
    .filter(({ agent }) => !['storage', 'passive'].includes(familyOf(agent) ?? ''))
    .map(({ id }) => id);

/** Guest nodes are left out, because they are fenced by restarting their resource. */
export function fenceTargets(configuration: Configuration): readonly FencerNode[] {
  const outside = nodesOutside(configuration);
  const attributes = new Map(configuration.nodes.map((node) => [node.name, node.attributes]));
  return [...new Set([...attributes.keys(), ...outside.map(({ name }) => name)])]
    .filter((name) => !outside.some((one) => one.name === name && one.kind !== 'remote'))
    .map((name) => ({
      id: name,
      name,
      attributes: Object.fromEntries(unconditionalValues(attributes.get(name) ?? [])),
    }));
}
