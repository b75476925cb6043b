/** Finds the planned stops that ended in a kill. The program may have lost data, so the request counts as failed. */
import type { EventRow, ForcedStop, StatusReport } from '@systole/api';
import { namesIn } from '@systole/api/resource-names';
import { type Configuration, declaresNoData, recoveryClass, resourceIdOf } from '@systole/cib';

export const killedHeadline =
  'the change was applied, but a program exceeded its stop timeout and was killed, so it may have lost data';

type Stops = Pick<StatusReport, 'resources' | 'degraded' | 'forcedStops'>;

/**
 * Describes each new kill of a resource that `isOwn` accepts. Killing one that was already failing is part of its recovery. One without
 * data loses nothing: nginx, for example, waits for open event streams until it is killed.
 */
export function killedPrograms(
  { cib, status: before }: { readonly cib: { readonly configuration: Configuration }; readonly status: Stops },
  now: Pick<Stops, 'forcedStops'>,
  isOwn: (resource: string, node: string) => boolean,
): readonly string[] {
  const known = new Set(before.forcedStops?.map(keyOf));
  return (now.forcedStops ?? [])
    .filter(
      (stop) => !known.has(keyOf(stop)) && isOwn(resourceIdOf(stop.resource), stop.node) && wasWorking(before, stop),
    )
    .filter(({ resource }) => mayHaveData(cib.configuration, resourceIdOf(resource)))
    .map(({ resource, node, reason }) => `${namesIn(before).of(resourceIdOf(resource))} on ${node}: ${reason}`);
}

/** Reads an event `resource.killed`. */
export const forcedStopOf = ({ at, fields }: EventRow): ForcedStop => ({
  resource: String(fields['resource']),
  node: String(fields['node']),
  at,
  reason: String(fields['exitReason']),
});

const mayHaveData = (configuration: Configuration, id: string): boolean =>
  recoveryClass(configuration, id) !== 'stateless' && !declaresNoData(configuration, id);

const keyOf = ({ resource, node, at }: ForcedStop): string => `${resource} ${node} ${at}`;

function wasWorking({ resources, degraded = [] }: Stops, { resource, node }: ForcedStop): boolean {
  const isSame = (id: string): boolean => resourceIdOf(id) === resourceIdOf(resource);
  return (
    resources.some(({ id, nodes, failed }) => isSame(id) && nodes.includes(node) && !failed) &&
    !degraded.some((one) => isSame(one.resource) && one.node === node)
  );
}
