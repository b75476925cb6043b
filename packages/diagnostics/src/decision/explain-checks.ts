/** Finds the health checks (`ocf:systole:check`) that count against a resource on a node. */
import { namedResources, unmetChecks } from '@systole/cib';
import { printable } from '@systole/kernel';
import type { Decision } from '@systole/pe';

type ClusterState = Decision['clusterState'];
type Instance = ClusterState['instances'][number];

/** Describes each unmet check whose attribute is used by a location rule of the resource or of its containers. */
export function checkReasons(
  { clusterState, constraints }: Decision,
  instance: Instance,
  node: ClusterState['nodes'][number],
): readonly string[] {
  const unmet = unmetChecks(node.attributes);
  if (unmet.length === 0) return [];
  const ids = new Set<string>();
  for (let each: Instance | undefined = instance; each !== undefined; each = each.parent) ids.add(each.configId);
  // A constraint may also select the resource by a tag or pattern.
  const applied = new Set(
    constraints.locations.filter(({ resource }) => ids.has(resource.configId)).map(({ constraintId }) => constraintId),
  );
  const locations = JSON.stringify(
    clusterState.cib.configuration.constraints.filter(
      (one) => one.kind === 'location' && (applied.has(one.id) || namedResources(one).some((id) => ids.has(id))),
    ),
  );
  return unmet
    .filter(({ attribute }) => locations.includes(`"attribute":${JSON.stringify(attribute)}`))
    .map(({ text }) => printable(text));
}
