/**
 * Warns about excessive probes. Every resource is probed on every node, so with many remote nodes, probes dominate the
 * cluster's work and its status section.
 */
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

/** A probe record takes about 500 bytes, and the whole CIB is limited to 16 MiB. */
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
      code: 'probes.tooMany',
      fields: [services, nodes],
      level: 'warning',
      text: `${services} resources are probed on each of ${nodes} remote and guest nodes, which adds ${nodes * services} results to the status`,
      advice: 'restrict where each resource is probed: location ID RESOURCE resource-discovery=exclusive 100: NODE',
    },
  ];
}
