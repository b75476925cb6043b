/** Where an operation would put resources, and whether they could run there. */
import type { WeakPoint } from '@systole/api';
import { namesIn } from '@systole/api/resource-names';
import { resourceIdOf } from '@systole/cib';
import type { LossFacts } from './loss-facts.ts';
import type { Missing } from './missing-software.ts';

export interface Arrival {
  readonly resource: string;
  readonly node: string;
}

const placesIn = ({ report }: LossFacts): ReadonlyMap<string, Arrival> =>
  new Map(
    report.resources.flatMap(({ rsc, parts = [], role, nodes }) =>
      [resourceIdOf(rsc), ...parts].flatMap((resource) =>
        nodes.flatMap((node) =>
          ['', ...(role === 'Promoted' ? [role] : [])].map(
            (as) => [`${resource} ${node} ${as}`, { resource, node }] as const,
          ),
        ),
      ),
    ),
  );

/** The resources that run or are promoted on a node in `after`, but not in `before`. */
export function arrivalsBetween(before: LossFacts, after: LossFacts): readonly Arrival[] {
  const known = placesIn(before);
  return [...placesIn(after)].filter(([key]) => !known.has(key)).map(([, arrival]) => arrival);
}

interface Placements {
  readonly current: LossFacts;
  /** What the cluster will try. Its policy engine learns of an obstacle only when the start fails. */
  readonly attempted: LossFacts;
  /** Where the resources would end up after those failures. */
  readonly after: LossFacts;
}

/** The services that an operation would move to a node on which they are known not to work. */
export function failingMoves(
  { current, attempted, after }: Placements,
  obstacles: readonly Missing[],
): readonly WeakPoint[] {
  const leaving = new Set(arrivalsBetween(attempted, current).map(({ resource }) => resource));
  const running = new Set([...placesIn(after).values()].map(({ resource }) => resource));
  const names = namesIn(current.report);
  const byService = new Map<string, WeakPoint>();
  for (const { resource, node } of arrivalsBetween(current, attempted)) {
    const obstacle = obstacles.find((one) => one.resource === resource && one.node === node);
    if (obstacle === undefined || !leaving.has(resource)) continue;
    const { what = 'its software', failedCheck } = obstacle;
    const { text, fix } = failedCheck ?? { text: `${what} is not installed there`, fix: `install ${what} on ${node}` };
    const name = names.serviceOf(resource);
    const outage = running.has(resource) ? '' : `; no other node can run ${name}`;
    byService.set(name, { text: `${name} would move to ${node}, but ${text}${outage}`, fix, interrupts: name });
  }
  return [...byService.values()];
}
