/** Finds the planned stops that ended in a kill. The program may have lost data, so the request counts as failed. */
import type { EventRow, ForcedStop, StatusReport } from '@systole/api';
import { namesIn } from '@systole/api/resource-names';
import { resourceIdOf } from '@systole/cib';

export const killedHeadline =
  'the change was applied, but a program exceeded its stop timeout and was killed, so it may have lost data';

type Stops = Pick<StatusReport, 'resources' | 'degraded' | 'forcedStops'>;

/** Describes each new kill of a resource that `isOwn` accepts. Killing one that was already failing is part of its recovery. */
export function killedPrograms(
  before: Stops,
  now: Pick<Stops, 'forcedStops'>,
  isOwn: (resource: string, node: string) => boolean,
): readonly string[] {
  const known = new Set(before.forcedStops?.map(keyOf));
  return (now.forcedStops ?? [])
    .filter(
      (stop) => !known.has(keyOf(stop)) && isOwn(resourceIdOf(stop.resource), stop.node) && wasWorking(before, stop),
    )
    .map(({ resource, node, reason }) => `${namesIn(before).of(resourceIdOf(resource))} on ${node}: ${reason}`);
}

/** Reads an event `resource.killed`. */
export const forcedStopOf = ({ at, fields }: EventRow): ForcedStop => ({
  resource: String(fields['resource']),
  node: String(fields['node']),
  at,
  reason: String(fields['exitReason']),
});

const keyOf = ({ resource, node, at }: ForcedStop): string => `${resource} ${node} ${at}`;

function wasWorking({ resources, degraded = [] }: Stops, { resource, node }: ForcedStop): boolean {
  const isSame = (id: string): boolean => resourceIdOf(id) === resourceIdOf(resource);
  return (
    resources.some(({ id, nodes, failed }) => isSame(id) && nodes.includes(node) && !failed) &&
    !degraded.some((one) => isSame(one.resource) && one.node === node)
  );
}
