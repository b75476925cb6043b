/** Bundles with a primitive inside that cannot run as they are meant to. */
import { allPrimitives, type Configuration, connectedNodes, replicaNames, resourcesPreferring } from '@systole/cib';
import type { Finding } from './finding.ts';
import { runsOnMembers } from './guests.ts';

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
    findings.push({
      level: 'error',
      id,
      text: `${id} needs the name ${clash} for a replica, and a node or resource has it`,
      advice: `give the bundle another name: systole configure rename ${id} NAME`,
    });
  if (runsOnMembers(bundle.primitive.agent))
    findings.push({
      level: 'error',
      id,
      text: `${bundle.primitive.id} is inside ${id}, but only members can run it`,
      advice: 'take it out of the bundle',
    });
  for (const node of machines.filter((name) => resourcesPreferring(configuration, name).includes(id)))
    findings.push({
      level: 'warning',
      id,
      text: `${id} is to run on ${node}, but a bundle with a primitive inside runs only on members`,
      advice: 'let it prefer a member, or leave the primitive out and let the image start its service itself',
    });
  return findings;
}
