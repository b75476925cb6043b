/** Services, which are what repair counts: where each runs now, where it has been placed, and what it needs there. */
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
export interface Service {
  readonly instance: PrimitiveInstance;
  readonly isPromoted: boolean;
}

const isWanted = ({ isManaged, isRemoved, targetRole }: PrimitiveInstance): boolean =>
  isManaged && !isRemoved && targetRole !== 'Stopped';

/** All nodes but the containers of bundles. */
export const hostsIn = ({ state }: Outcomes): readonly Node[] =>
  state.nodes.filter(({ connection }) => connection?.replica === undefined);

/** The services that the primitives should provide. Bundles are left to their own placement. */
export function servicesOf(primitives: readonly PrimitiveInstance[]): readonly Service[] {
  const wanted = primitives.filter((one) => isWanted(one) && one.replica === undefined);
  return [...Map.groupBy(wanted, ({ configId }) => configId).values()].flatMap(([instance]) =>
    instance === undefined
      ? []
      : (instance.isPromotable ? [false, true] : [false]).map((isPromoted) => ({ instance, isPromoted })),
  );
}

/** All instances of a service. In a bundle, those that have the roles. */
function instancesOf({ instance }: Service): readonly PrimitiveInstance[] {
  const top = topOf(instance, true);
  if (top.kind === 'bundle') return top.replicas.map(({ container, child }) => child ?? container);
  return top.kind === 'clone' ? primitivesOf(top).filter(({ configId }) => configId === instance.configId) : [instance];
}

/** The nodes that a service has been given, those of promoted instances first. */
export function seatsOf(plan: Outcomes, service: Service): readonly Node[] {
  const copies = instancesOf(service);
  const promoted = copies.filter((copy) => plan.roleOf(copy) === 'Promoted');
  return [...new Set(service.isPromoted ? promoted : [...promoted, ...copies])].flatMap(
    (copy) => hostOf(plan, copy, 'start') ?? [],
  );
}

/** The nodes on which a service runs now. */
export const homesOf = (service: Service): readonly Node[] =>
  instancesOf(service)
    .filter(({ role }) => !service.isPromoted || role === 'Promoted')
    .flatMap((copy) => (copy.replica?.container ?? copy).activeNodes);

export function seatLimit({ instance, isPromoted }: Service): number {
  const top = topOf(instance, true);
  if (isPromoted) return (top.kind === 'bundle' ? top.child : cloneOf(instance))?.promotedMax ?? 0;
  return top.kind === 'clone' || top.kind === 'bundle' ? top.max : 1;
}

/** Whether nothing but other resources could make the instance leave the node. */
export const mayStayOn = ({ placement }: Outcomes, instance: Instance, node: Node): boolean =>
  placement.nodes[node.index]?.isAvailable === true && placement.ownScores(instance).on(node) >= 0;

/** Something that must be on the service's node. `mayMove` is false behind a colocation without influence. */
export interface Support extends Service {
  readonly mayMove: boolean;
}

/** The mandatory colocations that a service must obey on its own node. */
const linksOf = ({ placement }: Outcomes, { instance, isPromoted }: Service): readonly Link[] =>
  placement.links
    .toPrimaries(instance)
    .filter((link) => isMandatory(link) && isByNode(link))
    .filter(({ dependentRole }) => dependentRole === undefined || (dependentRole === 'Promoted') === isPromoted);

/** The services, and everything with which they have a mandatory colocation, directly or not. */
export function supportOf(plan: Outcomes, services: readonly Service[]): readonly Support[] {
  const found = new Map<string, Support>();
  const add = (instance: PrimitiveInstance, isPromoted: boolean, mayMove: boolean): void => {
    const key = `${instance.index} ${isPromoted}`;
    const known = found.get(key);
    if (known !== undefined && (known.mayMove || !mayMove)) return;
    // One path with influence is enough. Inserting the entry again makes the loop follow its links again.
    found.delete(key);
    found.set(key, { instance, isPromoted, mayMove });
  };
  for (const { instance, isPromoted } of services) add(instance, isPromoted, true);
  for (const { instance, isPromoted, mayMove } of found.values()) {
    if (isPromoted) add(instance, false, mayMove);
    for (const link of linksOf(plan, { instance, isPromoted })) {
      if (link.score < 0) continue;
      const { primary } = link;
      const unit = primary.kind === 'clone' || primary.kind === 'bundle' ? unitsIn(primary)[0] : primary;
      const [last] = unit === undefined ? [] : primitivesOf(tailOf(unit));
      // What a group's members may ask of each other does not limit what a resource outside may ask of the group.
      const isInnerLink = instance.parent !== services[0]?.instance.parent && link.id === '#group-members';
      if (last !== undefined) add(last, link.primaryRole === 'Promoted', mayMove && (link.hasInfluence || isInnerLink));
    }
  }
  return [...found.values()];
}

/** What may not share a node with the support. For a resource that needs an unpromoted instance, that is the promoted role. */
export const rivalsOf = (plan: Outcomes, support: readonly Service[]): readonly Service[] =>
  support
    .flatMap((part) => linksOf(plan, part))
    .filter(({ primaryRole, score }) => (primaryRole === 'Unpromoted' ? score > 0 : score < 0))
    .flatMap(({ primary, primaryRole }) =>
      primitivesOf(primary)
        .slice(0, 1)
        .map((instance) => ({ instance, isPromoted: primaryRole !== undefined })),
    );
