/** Each resource is looked for on each node: with many remote nodes that is most of what the cluster does, and of its status. */
import {
  allPrimitives,
  type Configuration,
  connectedNodes,
  membersOf,
  namedResources,
  type Resource,
} from '@systole/cib';
import type { Finding } from './finding.ts';
import { runsOnMembers } from './guests.ts';

/** The record of a probe has some 500 bytes, and the whole CIB may have 16 MiB. */
export const probesMax = 20_000;

export function probes(configuration: Configuration): readonly Finding[] {
  const nodes = connectedNodes(configuration).filter(({ kind }) => kind !== 'bundle').length;
  const limited = new Set(
    configuration.constraints.flatMap((one) =>
      one.kind === 'location' && (one.discovery ?? 'always') !== 'always' ? namedResources(one) : [],
    ),
  );
  const isLimited = (resource: Resource): boolean => limited.has(resource.id) || membersOf(resource).some(isLimited);
  const everywhere = allPrimitives(configuration.resources.filter((one) => !isLimited(one)));
  const services = everywhere.filter(({ agent }) => !runsOnMembers(agent)).length;
  if (nodes * services <= probesMax) return [];
  return [
    {
      level: 'warning',
      text: `${services} resources are probed on each of ${nodes} remote and guest nodes: ${nodes * services} results in the status`,
      advice: 'say where each can run: location ID RESOURCE resource-discovery=exclusive 100: NODE',
    },
  ];
}
