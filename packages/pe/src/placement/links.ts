/** Indexes the colocations, both the configured ones and those that groups, bundles and guests imply. */
import { INFINITY, isAddressAgent, metaAttribute, type Score } from '@systole/cib';
import { adjacentPairs, append } from '../graph/lists.ts';
import type { ColocationRelation } from '../constraints/relations.ts';
import {
  type CloneInstance,
  type ClusterState,
  type GroupInstance,
  type Instance,
  isReplicated,
  none,
  type PrimitiveInstance,
  primitivesOf,
  topOf,
} from '../observe/cluster-state.ts';
import { isHotStandby } from '../observe/hot-standby.ts';
import { enclosingNode } from './scope.ts';

export type Link = ColocationRelation;

export const isMandatory = ({ score }: Link): boolean => Math.abs(score) >= INFINITY;

/** The dependent is a single resource, such as an address, that needs one serving instance of the primary. */
export const followsHotStandby = (link: Link): link is Link & { readonly primary: CloneInstance } =>
  isHotStandby(link.primary) && link.score > 0 && !isReplicated(topOf(link.dependent, true));

/** The read address of a database must never decide where a server runs, or which one is promoted. */
const isOfReadAddress = ({ dependent }: Link): boolean =>
  dependent.kind === 'primitive' && metaAttribute(dependent.meta, 'read-address');

/** Floating addresses that are colocated with an ordinary clone. */
export const isClientAddress = (link: Link): link is Link & { readonly primary: CloneInstance } =>
  link.primary.kind === 'clone' &&
  !link.primary.isPromotable &&
  link.score > 0 &&
  !isReplicated(topOf(link.dependent, true)) &&
  primitivesOf(topOf(link.dependent, true)).every(({ agent }) => isAddressAgent(agent));

/** Only promotable resources have roles, so a link that asks for one in any other never applies. */
const lacksPrimaryRole = ({ primary, primaryRole }: Link): boolean =>
  primaryRole !== undefined && !rolesHolder(primary).isPromotable;

const constrainsRole = ({ dependent, dependentRole }: Link): boolean =>
  dependentRole !== undefined && rolesHolder(dependent).isPromotable;

/**
 * Whether the link has a say in where the dependent's instances run. A role's link to a single instance has none,
 * because it would draw all instances to the same node.
 */
export function affectsNodes(link: Link): boolean {
  if (lacksPrimaryRole(link)) return false;
  if (link.dependentRole === undefined) return true;
  if (!isReplicated(link.primary) || pairsInstances(link)) return false;
  if (link.primaryRole === undefined) return link.score >= INFINITY;
  // Two promoted roles that must be together are matched when the instances are promoted.
  return !constrainsRole(link) || link.dependentRole === 'Unpromoted' || link.score < INFINITY;
}

/** Whether the link has a say in which instance is promoted. It has none if every instance must satisfy it anyway. */
export const affectsPromotion = (link: Link): boolean =>
  constrainsRole(link) &&
  !lacksPrimaryRole(link) &&
  (link.dependentRole === 'Promoted' || !isMandatory(link) || !affectsNodes(link));

/** The link relates each instance of the dependent to one instance of the primary, its partner. */
export function pairsInstances({ dependent, primary, primaryRole }: Link): boolean {
  if (dependent.kind !== 'clone' && dependent.kind !== 'bundle') return false;
  if (primaryRole !== undefined) return false;
  if (primary.kind !== 'clone') return primary.kind === 'bundle';
  return metaAttribute(dependent.meta, 'interleave') && dependent.nodeMax === primary.nodeMax;
}

/** The parts of a clone or bundle that each choose a node. */
export const unitsIn = (collective: Instance): readonly Instance[] =>
  collective.kind === 'bundle' ? collective.replicas.map(({ container }) => container) : collective.children;

/** In a bundle, roles belong to the bundled primitive. */
const rolesHolder = (instance: Instance): Instance =>
  instance.kind === 'bundle' ? (instance.child ?? instance) : instance;

/** The member that chooses a group's node; any other resource chooses for itself. */
export const leadOf = (instance: Instance): Instance =>
  instance.kind === 'group' ? (instance.children[0] ?? instance) : instance;

/** A group's dependents extend its chain of members. */
export const tailOf = (instance: Instance): Instance =>
  instance.kind === 'group' && instance.isColocated ? (instance.children.at(-1) ?? instance) : leadOf(instance);

/** Who chooses a node on behalf of the link's dependent. A link from a member to another resource moves its whole group. */
export function followerOf({ dependent, primary }: Link): Instance {
  const { parent } = dependent;
  return leadOf(parent?.kind === 'group' && parent.isColocated && parent !== primary.parent ? parent : dependent);
}

/** Each list is sorted so that the link which prevails in a conflict comes first. Of two equals, the newer one does. */
export class Links {
  readonly #toPrimaries = new Map<Instance, Link[]>();
  readonly #fromDependents = new Map<Instance, Link[]>();

  constructor(state: ClusterState, configured: readonly Link[]) {
    for (const link of [...configured.toReversed(), ...state.instances.flatMap(impliedBy)]) {
      for (const member of boundBy(link)) append(this.#toPrimaries, member, link);
      // A hot standby instance is useful even where its dependents cannot run at the moment.
      if (!followsHotStandby(link) && !isOfReadAddress(link))
        for (const member of drawnBy(link)) append(this.#fromDependents, member, link);
    }
    for (const list of this.#toPrimaries.values()) if (list.length > 1) list.sort(byPrecedence('primary'));
    for (const list of this.#fromDependents.values()) if (list.length > 1) list.sort(byPrecedence('dependent'));
    for (const collective of state.instances.filter(isReplicated)) {
      for (const unit of unitsIn(collective)) {
        inherit(this.#toPrimaries, collective, leadOf(unit), 'primary');
        inherit(this.#fromDependents, collective, tailOf(unit), 'dependent');
      }
    }
  }

  /** A group's links are listed under its members, and those of a clone or bundle under its instances too. */
  toPrimaries(instance: Instance): readonly Link[] {
    return this.#toPrimaries.get(instance) ?? none;
  }

  fromDependents(instance: Instance): readonly Link[] {
    return this.#fromDependents.get(instance) ?? none;
  }
}

function inherit(index: Map<Instance, Link[]>, parent: Instance, heir: Instance, side: Side): void {
  const [inherited, own] = [index.get(parent), index.get(heir)];
  if (inherited !== undefined)
    index.set(heir, own === undefined ? inherited : [...own, ...inherited].sort(byPrecedence(side)));
}

/** A resource that follows one member of a group also follows the group, and has a say in both capacities. */
function drawnBy({ dependent, primary }: Link): readonly Instance[] {
  const { parent } = primary;
  if (parent?.kind !== 'group' || !parent.isColocated || parent === dependent.parent) return [tailOf(primary)];
  return [...new Set([primary, tailOf(parent)])];
}

/** Members obey a group's link by following their predecessor, unless that is unmanaged and so obeys nothing. */
function boundBy(link: Link): readonly Instance[] {
  const { dependent } = link;
  if (dependent.kind !== 'group') return followerOf(link) === dependent ? [dependent] : [followerOf(link), dependent];
  const { children, isColocated } = dependent;
  return children.filter(
    (_, index) => index === 0 || !isColocated || (isMandatory(link) && children[index - 1]?.isManaged === false),
  );
}

function impliedBy(instance: Instance): readonly Link[] {
  if (instance.kind === 'group') return instance.isColocated ? memberChain(instance) : none;
  if (instance.kind !== 'primitive') return none;
  const { replica, launcher } = instance;
  if (replica?.ip === instance) return [implied('#replica-address', instance, replica.container, INFINITY)];
  if (
    launcher === undefined ||
    !instance.isManaged ||
    replica?.child === instance ||
    enclosingNode(instance) !== undefined
  )
    return none;
  return [implied('#launcher', instance, launcher, INFINITY)];
}

const memberChain = ({ children }: GroupInstance): readonly Link[] =>
  adjacentPairs(children).map(([earlier, later]) =>
    implied('#group-members', later, earlier, INFINITY, later.isCritical),
  );

const implied = (
  id: string,
  dependent: PrimitiveInstance,
  primary: Instance,
  score: Score,
  hasInfluence = true,
): Link => ({
  id,
  dependent,
  dependentRole: undefined,
  primary,
  primaryRole: undefined,
  score,
  nodeAttribute: '#uname',
  hasInfluence,
});

/** Resources with more parts are harder to satisfy elsewhere, so they go first. */
function complexity({ kind, isPromotable }: Instance): number {
  return { primitive: 0, group: 1, clone: isPromotable ? 3 : 2, bundle: 4 }[kind];
}

/** Orders the resources at the other end of one resource's colocations, the one that prevails first. */
export const byImportance = (a: Instance, b: Instance): number =>
  b.priority - a.priority || complexity(b) - complexity(a) || Number(a.id > b.id) - Number(a.id < b.id);

type Side = 'primary' | 'dependent';

const byPrecedence =
  (side: Side) =>
  (a: Link, b: Link): number =>
    (side === 'primary' && !isReplicated(a.dependent) ? Number(isMandatory(b)) - Number(isMandatory(a)) : 0) ||
    byImportance(a[side], b[side]);
