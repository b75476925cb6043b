/** Finds problems with bundles that contain a primitive. */
import { allPrimitives, type Configuration, connectedNodes, replicaNames, resourcesPreferring } from '@systole/cib';
import type { Finding } from './finding.ts';
import { runsOnMembers } from './guests.ts';
import { error, warning } from './violation.ts';

export function bundleFindings(configuration: Configuration, id: string): readonly Finding[] {
  const { resources, nodes } = configuration;
  const bundle = resources.find((one) => one.id === id);
  if (bundle?.kind !== 'bundle' || bundle.primitive === undefined) return [];
  const machines = connectedNodes(configuration).flatMap(({ kind, name }) => (kind === 'bundle' ? [] : [name]));
  const taken = new Set([
    ...machines,
    ...nodes.flatMap(({ name, type = 'member' }) => (type === 'member' ? [name] : [])),
    ...[...resources, ...allPrimitives(resources)].map((one) => one.id),
  ]);
  const findings: Finding[] = [];
  const clash = replicaNames(bundle)
    .flatMap(({ node, container }) => [node, container])
    .find((name) => taken.has(name));
  if (clash !== undefined)
    findings.push(
      error(
        ['bundle.nameTaken', id, clash],
        `${id} needs the name ${clash} for a replica, but a node or resource already has that name`,
        `rename the bundle: systole configure rename ${id} NAME`,
      ),
    );
  if (runsOnMembers(bundle.primitive.agent))
    findings.push(
      error(
        ['bundle.membersOnly', id],
        `${bundle.primitive.id} is in the bundle ${id}, but it can only run on cluster members`,
        'remove it from the bundle',
      ),
    );
  for (const node of machines.filter((name) => resourcesPreferring(configuration, name).includes(id)))
    findings.push(
      warning(
        ['bundle.prefersRemote', id, node],
        `${id} prefers ${node}, but a bundle that contains a primitive can only run on cluster members`,
        'prefer a cluster member, or remove the primitive and let the image start the service',
      ),
    );
  return findings;
}
