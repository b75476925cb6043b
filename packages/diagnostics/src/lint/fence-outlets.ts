/** The rule that no two nodes are fenced through the same address and plug. */
import { type AgentName, allPrimitives, type Configuration, nodesOutside, unconditionalValues } from '@systole/cib';
import type { AgentDescription } from '@systole/ra';
import { sharedOutlets } from '@systole/stonith/outlets';
import { addedFindings } from './finding.ts';
import { invalid, type Violation } from './violation.ts';

/** Returns an agent's metadata. Without it, only the common agents are known to control one machine. */
type Describe = (agent: AgentName) => AgentDescription | undefined;

export function addedOutletViolations(
  before: Configuration,
  after: Configuration,
  describe: Describe,
): readonly Violation[] {
  const found = outletViolations(after, describe);
  return found.length === 0 ? [] : addedFindings(outletViolations(before, describe), found);
}

export function outletViolations(
  configuration: Configuration,
  describe: Describe = () => undefined,
): readonly Violation[] {
  const { resources, fencingLevels } = configuration;
  const templates = new Map(resources.flatMap((one) => (one.kind === 'template' ? [[one.id, one] as const] : [])));
  const devices = allPrimitives(resources).flatMap(({ id, agent: own, template: base = '', parameters }) => {
    const template = templates.get(base);
    const agent = own ?? template?.agent;
    if (agent?.class !== 'stonith') return [];
    const values = [...unconditionalValues(template?.parameters ?? []), ...unconditionalValues(parameters)];
    return [{ id, agent, parameters: Object.fromEntries(values) }];
  });
  if (devices.length === 0) return [];
  const outside = nodesOutside(configuration);
  const attributes = new Map(configuration.nodes.map((node) => [node.name, node.attributes]));
  const nodes = [...new Set([...attributes.keys(), ...outside.map(({ name }) => name)])]
    // A guest is fenced by restarting its resource.
    .filter((name) => !outside.some((one) => one.name === name && one.kind !== 'remote'))
    .map((name) => ({
      id: name,
      name,
      attributes: Object.fromEntries(unconditionalValues(attributes.get(name) ?? [])),
    }));
  return sharedOutlets(devices, fencingLevels, nodes, ({ agent }) => describe(agent)).map(({ users, text, fix }) =>
    invalid(users[1].device.id, text, fix),
  );
}
