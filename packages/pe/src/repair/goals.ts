/** The goals that repair counts: where each runs now, where it has been placed, and what it needs there. */
import {
  cloneOf,
  type Instance,
  type Node,
  type PrimitiveInstance,
  primitivesOf,
  topOf,
} from '../observe/cluster-state.ts';
import { isMandatory, type Link, tailOf, unitsIn } from '../placement/links.ts';
import { isByNode } from '../placement/primaries.ts';
import { hostOf } from '../plan/decide/configured-dependencies.ts';
import type { Outcomes } from '../plan/decide/outcomes.ts';

/** A primitive or its promoted role. Any one instance stands for a clone. */
export interface Goal {
  readonly instance: PrimitiveInstance;
  readonly isPromoted: boolean;
}

const isWanted = ({ isManaged, isRemoved, targetRole }: PrimitiveInstance): boolean =>
  isManaged && !isRemoved && targetRole !== 'Stopped';

/** All nodes but the containers of bundles. */
export const hostsIn = ({ state }: Outcomes): readonly Node[] =>
  state.nodes.filter(({ connection }) => connection?.replica === undefined);

/** The goals that the primitives should meet. Bundles are left to their own placement. */
export function goalsOf(primitives: readonly PrimitiveInstance[]): readonly Goal[] {
  const wanted = primitives.filter((one) => isWanted(one) && one.replica === undefined);
  return [...Map.groupBy(wanted, ({ configId }) => configId).values()].flatMap(([instance]) =>
    instance === undefined
      ? []
      : (instance.isPromotable ? [false, true] : [false]).map((isPromoted) => ({ instance, isPromoted })),
  );
}

/** All instances of a goal. In a bundle, those that have the roles. */
export function instancesOf({ instance }: Goal): readonly PrimitiveInstance[] {
  const top = topOf(instance, true);
  if (top.kind === 'bundle') return top.replicas.map(({ container, child }) => child ?? container);
  return top.kind === 'clone' ? primitivesOf(top).filter(({ configId }) => configId === instance.configId) : [instance];
}

/** The nodes that a goal has been given, those of promoted instances first. */
export function seatsOf(plan: Outcomes, goal: Goal): readonly Node[] {
  const copies = instancesOf(goal);
  const promoted = copies.filter((copy) => plan.roleOf(copy) === 'Promoted');
  return [...new Set(goal.isPromoted ? promoted : [...promoted, ...copies])].flatMap(
    (copy) => hostOf(plan, copy, 'start') ?? [],
  );
}

/** The nodes on which a goal runs now. */
export const homesOf = (goal: Goal): readonly Node[] =>
  instancesOf(goal)
    .filter(({ role }) => !goal.isPromoted || role === 'Promoted')
    .flatMap((copy) => (copy.replica?.container ?? copy).activeNodes);

export function seatLimit({ instance, isPromoted }: Goal): number {
  const top = topOf(instance, true);
  if (isPromoted) return (top.kind === 'bundle' ? top.child : cloneOf(instance))?.promotedMax ?? 0;
  return top.kind === 'clone' || top.kind === 'bundle' ? top.max : 1;
}

/** Whether nothing but other resources could make the instance leave the node. */
export const mayStayOn = ({ placement }: Outcomes, instance: Instance, node: Node): boolean =>
  placement.nodes[node.index]?.isAvailable === true && placement.ownScores(instance).on(node) >= 0;

/** Something that must be on the goal's node. `mayMove` is false behind a colocation without influence. */
export interface Support extends Goal {
  readonly mayMove: boolean;
}

/** The mandatory colocations that a goal must obey on its own node. */
export const linksOf = ({ placement }: Outcomes, { instance, isPromoted }: Goal): readonly Link[] =>
  placement.links
    .toPrimaries(instance)
    .filter((link) => isMandatory(link) && isByNode(link))
    .filter(({ dependentRole }) => dependentRole === undefined || (dependentRole === 'Promoted') === isPromoted);

/** The primitive that runs only if one whole copy of the resource does. */
export function lastPartOf(resource: Instance): PrimitiveInstance | undefined {
  const unit = resource.kind === 'clone' || resource.kind === 'bundle' ? unitsIn(resource)[0] : resource;
  return unit && primitivesOf(tailOf(unit))[0];
}

/** The goals, and everything with which they have a mandatory colocation, directly or not, up to a limit. */
export function supportOf(plan: Outcomes, goals: readonly Goal[], limit = Infinity): readonly Support[] {
  const found = new Map<string, Support>();
  const add = (instance: PrimitiveInstance, isPromoted: boolean, mayMove: boolean): void => {
    const key = `${instance.index} ${isPromoted}`;
    const known = found.get(key);
    if (known !== undefined && (known.mayMove || !mayMove)) return;
    // One path with influence is enough. Inserting the entry again makes the loop follow its links again.
    found.delete(key);
    found.set(key, { instance, isPromoted, mayMove });
  };
  for (const { instance, isPromoted } of goals) add(instance, isPromoted, true);
  for (const { instance, isPromoted, mayMove } of found.values()) {
    if (found.size > limit) break;
    if (isPromoted) add(instance, false, mayMove);
    for (const link of linksOf(plan, { instance, isPromoted })) {
      if (link.score < 0) continue;
      const last = lastPartOf(link.primary);
      // What a group's members may ask of each other does not limit what a resource outside may ask of the group.
      const isInnerLink = instance.parent !== goals[0]?.instance.parent && link.id === '#group-members';
      if (last !== undefined) add(last, link.primaryRole === 'Promoted', mayMove && (link.hasInfluence || isInnerLink));
    }
  }
  return [...found.values()];
}

/** What may not share a node with the support. For a resource that needs an unpromoted instance, that is the promoted role. */
export const rivalsOf = (plan: Outcomes, support: readonly Goal[]): readonly Goal[] =>
  support
    .flatMap((part) => linksOf(plan, part))
    .filter(({ primaryRole, score }) => (primaryRole === 'Unpromoted' ? score > 0 : score < 0))
    .flatMap(({ primary, primaryRole }) =>
      primitivesOf(primary)
        .slice(0, 1)
        .map((instance) => ({ instance, isPromoted: primaryRole !== undefined })),
    );
