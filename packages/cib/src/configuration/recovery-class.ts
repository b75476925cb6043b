/**
 * The recovery class of a resource: what its recovery waits for, and why. The policy engine, the controller, the watchdog
 * and the reports must agree on it without knowing the time or the node, so it depends on the configuration alone.
 */
import type { AttributeSet } from '../model/attributes.ts';
import type { Configuration } from '../model/configuration.ts';
import { resourceIdOf } from '../model/instance-name.ts';
import type { Resource } from '../model/resources.ts';
import { unconditionalValues } from '../options/read.ts';
import { references } from '../rules/references.ts';
import { isRemoteAgent } from './connections.ts';
import { type Allowance, allowancesIn, hasOnlyNotifyAgents, isNodeCheckAgent } from './duplicates.ts';
import { type FastFailover, findFastFailovers } from './fast-failover.ts';
import { makesPromotable, type Pair, possiblePairs } from './possible-meta.ts';
import { allPrimitives, membersOf, templatesIn } from './primitives.ts';
import { tiesOf } from './recovery-ties.ts';

/**
 * - `stateless`: waits for nothing: no quorum, no fencing and no grace period.
 * - `dependent`: a second copy does no harm, but the resource is recovered together with those that need fencing.
 * - `leased`: must not run twice, but its volume protects its data. It waits for quorum, and for a lost node's lease to expire.
 * - `exclusive`: must not run twice, so it waits for quorum and fencing.
 */
export type RecoveryClass = 'stateless' | 'dependent' | 'leased' | 'exclusive';

export const mustRunOnce = (name: RecoveryClass): boolean => name === 'exclusive' || name === 'leased';

/** What keeps a resource from being stateless. */
type RecoveryObstacle =
  /** It does not allow duplicates. */
  | { readonly type: 'single-copy' }
  | { readonly type: 'attribute'; readonly name: string }
  | { readonly type: 'agent'; readonly kind: 'fence device' | 'remote node connection' }
  /** A group or a mandatory constraint ties it to `other`, which is not stateless. */
  | { readonly type: 'group' | 'colocation' | 'order'; readonly id: string; readonly other: string }
  | { readonly type: 'ticket'; readonly id: string };

/** A mandatory order after `other`, which is not stateless. */
interface Prerequisite {
  readonly order: string;
  readonly other: string;
}

export interface Recovery {
  readonly class: RecoveryClass;
  /** Why a second copy is harmless. Undefined if the resource must not run twice. */
  readonly allowance?: Allowance;
  /** Undefined if the class is `stateless`. */
  readonly obstacle?: RecoveryObstacle;
  /** What a stateless resource needs in order to start. */
  readonly startsAfter?: readonly Prerequisite[];
}

const exclusive: Recovery = { class: 'exclusive', obstacle: { type: 'single-copy' } };

/** A node check that is not stateless is an ordinary resource. */
const heldBack = (allowance: Allowance, obstacle: RecoveryObstacle): Recovery =>
  allowance.type === 'node-check' ? { class: 'exclusive', obstacle } : { class: 'dependent', allowance, obstacle };

const treeOf = (resource: Resource): readonly Resource[] => [resource, ...membersOf(resource).flatMap(treeOf)];

/** Whether a meta attribute gives the resource a role, a node of its own or a requirement, even if only under a rule. */
function contradicts(pair: Pair): boolean {
  const { name, value } = pair;
  return name === 'requires'
    ? value !== 'nothing'
    : makesPromotable(pair) || name === 'remote-node' || name === 'container';
}

/** A clone of notify scripts is stateless despite its roles if it has an explicit `requires=nothing`. */
const onlyNotifies = (resource: Resource): boolean =>
  resource.kind === 'clone' &&
  unconditionalValues(resource.meta).get('requires') === 'nothing' &&
  hasOnlyNotifyAgents(resource);

/** Returns a function that finds what, in the definition of a top-level resource, keeps it from being stateless. */
function obstacleFinder(configuration: Configuration): (tree: readonly Resource[]) => RecoveryObstacle | undefined {
  const templates = templatesIn(configuration.resources);
  const known = references(configuration);
  const inSets = (sets: readonly AttributeSet[]): RecoveryObstacle | undefined => {
    const pair = possiblePairs(sets, known).find(contradicts);
    return pair?.name === undefined ? undefined : { type: 'attribute', name: pair.name };
  };
  const inPart = (part: Resource): RecoveryObstacle | undefined => {
    if (onlyNotifies(part)) return undefined;
    if (part.kind !== 'primitive') return inSets(part.meta);
    const template = templates.get(part.template ?? '');
    const agent = part.agent ?? template?.agent;
    if (agent?.class === 'stonith') return { type: 'agent', kind: 'fence device' };
    if (isRemoteAgent(agent ?? {})) return { type: 'agent', kind: 'remote node connection' };
    return inSets([...part.meta, ...(template?.meta ?? [])]);
  };
  const inDefaults = inSets(configuration.resourceDefaults);
  return (tree) => tree.map(inPart).find((cause) => cause !== undefined) ?? inDefaults;
}

function classifyDuplicates(configuration: Configuration): Map<string, Recovery> {
  const allowances = allowancesIn(configuration);
  const classes = new Map<string, Recovery>();
  if (allowances.size === 0) return classes;
  const obstacleIn = obstacleFinder(configuration);
  const trees = new Map<string, readonly Resource[]>();
  for (const root of configuration.resources) {
    const tree = treeOf(root);
    const other = allPrimitives([root]).find(({ id }) => !allowances.has(id))?.id;
    const obstacle = other === undefined ? obstacleIn(tree) : ({ type: 'group', id: root.id, other } as const);
    for (const { id } of tree) {
      const allowance = allowances.get(id);
      if (allowance === undefined) continue;
      classes.set(id, obstacle === undefined ? { class: 'stateless', allowance } : heldBack(allowance, obstacle));
      trees.set(id, tree);
    }
  }
  applyTies(configuration, classes, trees);
  return classes;
}

/** Follows the constraints. Whatever holds back one part of a group or clone holds back all of it. */
function applyTies(
  configuration: Configuration,
  classes: Map<string, Recovery>,
  trees: ReadonlyMap<string, readonly Resource[]>,
): void {
  const templates = templatesIn(configuration.resources);
  const isStateless = (id: string): boolean => classes.get(id)?.class === 'stateless';
  const update = (ids: readonly string[], change: (before: Recovery) => Recovery): void => {
    for (const { id } of new Set(ids.flatMap((one) => trees.get(one) ?? [])))
      classes.set(id, change(classes.get(id) ?? exclusive));
  };
  // Each instance stays on its node, so nothing that depends on it delays its recovery.
  const isClonedCheck = (id: string): boolean => {
    const [root] = trees.get(id) ?? [];
    return (
      root?.kind === 'clone' &&
      allPrimitives([root]).every(({ agent, template = '' }) =>
        isNodeCheckAgent(agent ?? templates.get(template)?.agent),
      )
    );
  };
  const ties = tiesOf(configuration);
  for (let hasChanged = true; hasChanged;) {
    hasChanged = false;
    for (const { type, id, relation, subjects, others } of ties) {
      if (relation === 'startsAfter') continue;
      const other = others.find((one) => !isStateless(one));
      const obstacle = type === 'ticket' ? { type, id } : other === undefined ? undefined : { type, id, other };
      if (obstacle === undefined) continue;
      const held = subjects.filter((one) => isStateless(one) && !(relation === 'supports' && isClonedCheck(one)));
      update(held, ({ allowance }) => (allowance === undefined ? exclusive : heldBack(allowance, obstacle)));
      hasChanged ||= held.length > 0;
    }
  }
  for (const { id: order, subjects, others } of ties.filter(({ relation }) => relation === 'startsAfter'))
    for (const other of others.filter((one) => !isStateless(one)))
      update(subjects.filter(isStateless), (before) => ({
        ...before,
        startsAfter: [...(before.startsAfter ?? []), { order, other }],
      }));
}

interface Classification {
  readonly classes: ReadonlyMap<string, Recovery>;
  readonly fastFailovers: readonly FastFailover[];
}

const cache = new WeakMap<Configuration, Classification>();

function classify(configuration: Configuration): Classification {
  const known = cache.get(configuration);
  if (known !== undefined) return known;
  const classes = classifyDuplicates(configuration);
  const fastFailovers = findFastFailovers(configuration, (id) => classes.get(id)?.class === 'stateless');
  for (const { service } of fastFailovers.filter(({ obstacle }) => obstacle === undefined))
    for (const id of service.ids) classes.set(id, { ...exclusive, class: 'leased' });
  cache.set(configuration, { classes, fastFailovers });
  return { classes, fastFailovers };
}

/** The services that have `fast-failover`. Those without an obstacle are `leased`. */
export const fastFailoversOf = (configuration: Configuration): readonly FastFailover[] =>
  classify(configuration).fastFailovers;

/** `id` names a primitive, group, clone or bundle, and may have an instance number. An unknown resource is exclusive. */
export function recoveryOf(configuration: Configuration, id: string): Recovery {
  return classify(configuration).classes.get(resourceIdOf(id)) ?? exclusive;
}

export const recoveryClass = (configuration: Configuration, id: string): RecoveryClass =>
  recoveryOf(configuration, id).class;

/** The classes of the top-level resources. */
export const recoveryClasses = (configuration: Configuration): ReadonlySet<RecoveryClass> =>
  new Set(
    configuration.resources.filter(({ kind }) => kind !== 'template').map(({ id }) => recoveryClass(configuration, id)),
  );

/**
 * The strictest class in the cluster. A cluster without resources is exclusive, because its first one may be. So is one with leased
 * resources, which need fencing whenever there is no lease.
 */
export function clusterRecoveryClass(configuration: Configuration): Exclude<RecoveryClass, 'leased'> {
  const classes = recoveryClasses(configuration);
  if (classes.size === 0 || classes.values().some(mustRunOnce)) return 'exclusive';
  return classes.has('dependent') ? 'dependent' : 'stateless';
}
