/**
 * Live migrations that were ordered by a previous DC and are still under way. Nothing is done with such a resource until
 * the node that migrates it has answered. A second order would wait there behind the first, and fail, since the resource
 * has gone meanwhile.
 */
import type { Cib, ResourceHistory } from '@systole/cib';
import type { Transition, TransitionAction } from '@systole/pe';
import { historyName } from '../context/transition-action.ts';
import { isPending } from '../status/may-run.ts';

export interface MovingResource {
  readonly resource: string;
  readonly from: string;
  readonly to: string;
  /** The DC whose order it was. */
  readonly orderedBy?: string;
}

const migrations: ReadonlySet<string> = new Set(['migrate_to', 'migrate_from']);

/** Migrations under way on members. A node that is no member will not report the end of one. */
export const movingResources = (cib: Cib): readonly MovingResource[] =>
  cib.status.nodes.filter(({ inCluster }) => inCluster === 'true').flatMap(({ history }) => history.flatMap(movesOf));

const movesOf = ({ id: resource, operations }: ResourceHistory): readonly MovingResource[] =>
  operations.flatMap((record) => {
    const { operation, migrateSource: from, migrateTarget: to = '', reportedBy: orderedBy } = record;
    if (!isPending(record) || !migrations.has(operation) || from === undefined) return [];
    return [{ resource, from, to, ...(orderedBy === undefined ? {} : { orderedBy }) }];
  });

/**
 * The transition without actions of these resources, and without all that waits for one of them. Shutdowns of the nodes
 * that they come from or go to are left out, too.
 */
export function withoutMoving(transition: Transition, moving: readonly MovingResource[]): Transition {
  const names = new Set(moving.map(({ resource }) => resource));
  const nodes = new Set(moving.flatMap(({ from, to }) => [from, to]));
  const isHeld = (action: TransitionAction): boolean => {
    if (action.operation === 'do_shutdown') return nodes.has(action.node ?? '');
    return action.kind !== 'pseudo' && action.kind !== 'fence' && names.has(historyName(action));
  };
  return withoutActions(transition, isHeld);
}

/** The transition without these actions, and without all that wait for one of them. */
export function withoutActions(transition: Transition, isHeld: (action: TransitionAction) => boolean): Transition {
  const { actions, orderings } = transition;
  const held = new Set([...actions.entries()].flatMap(([index, action]) => (isHeld(action) ? [index] : [])));
  if (held.size === 0) return transition;
  const next = Map.groupBy(orderings, ([first]) => first);
  for (const first of held) for (const [, then] of next.get(first) ?? []) held.add(then); // the loop goes through what is added, too
  const kept = [...actions.keys()].filter((index) => !held.has(index));
  const place = new Map(kept.map((index, position) => [index, position]));
  return {
    ...transition,
    actions: actions.filter((_, index) => !held.has(index)),
    orderings: orderings.flatMap(([first, then]) => {
      const [before, after] = [place.get(first), place.get(then)];
      return before === undefined || after === undefined ? [] : [[before, after] as const];
    }),
  };
}
