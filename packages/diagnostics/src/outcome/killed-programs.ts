/** Finds the planned stops that ended in a kill. The program may have lost data, so the request counts as failed. */
import type { ForcedStop, StatusReport } from '@systole/api';
import { namesIn } from '@systole/api/resource-names';
import { resourceIdOf } from '@systole/cib';

export const killedHeadline =
  'the change was applied, but a program exceeded its stop timeout and was killed, so it may have lost data';

/** Describes each new kill of a resource that `isOwn` accepts. Killing one that was already failing is part of its recovery. */
export function killedPrograms(
  before: StatusReport,
  now: StatusReport,
  isOwn: (resource: string) => boolean,
): readonly string[] {
  const known = new Set(before.forcedStops?.map(keyOf));
  return (now.forcedStops ?? [])
    .filter((stop) => !known.has(keyOf(stop)) && isOwn(resourceIdOf(stop.resource)) && wasWorking(before, stop))
    .map(({ resource, node, reason }) => `${namesIn(before).of(resourceIdOf(resource))} on ${node}: ${reason}`);
}

const keyOf = ({ resource, node, at }: ForcedStop): string => `${resource} ${node} ${at}`;

function wasWorking({ resources, degraded = [] }: StatusReport, { resource, node }: ForcedStop): boolean {
  const isSame = (id: string): boolean => resourceIdOf(id) === resourceIdOf(resource);
  return (
    resources.some(({ id, nodes, failed }) => isSame(id) && nodes.includes(node) && !failed) &&
    !degraded.some((one) => isSame(one.resource) && one.node === node)
  );
}
