/**
 * The recovery class of a resource: what its recovery waits for, and why. The policy engine, the controller, the watchdog
 * and the reports must agree on it without knowing the time or the node, so it depends on the configuration alone.
 */
import type { AttributeSet } from '../model/attributes.ts';
import type { Configuration } from '../model/configuration.ts';
import { resourceIdOf } from '../model/instance-name.ts';
import type { Resource } from '../model/resources.ts';
import { metaAttribute } from '../options/read.ts';
import { references } from '../rules/references.ts';
import { isRemoteAgent } from './connections.ts';
import { idsAllowingDuplicates } from './duplicates.ts';
import { membersOf, templatesIn } from './primitives.ts';
import { tiesOf } from './recovery-ties.ts';

/**
 * - `stateless`: waits for nothing: no quorum, no fencing and no grace period.
 * - `dependent`: a second copy does no harm, but the resource is recovered together with those that need fencing.
 * - `exclusive`: must not run twice, so it waits for quorum and fencing.
 */
export type RecoveryClass = 'stateless' | 'dependent' | 'exclusive';

export type RecoveryCause =
  /** The resource allows duplicates, or does not. */
  | { readonly type: 'allow-duplicates' }
  | { readonly type: 'attribute'; readonly name: string }
  | { readonly type: 'agent'; readonly kind: 'fence device' | 'remote node connection' }
  /** It is in the same group as `other`, which is not stateless. */
  | { readonly type: 'group'; readonly id: string; readonly other: string }
  /** A constraint ties it to `other`, which is not stateless. */
  | { readonly type: 'colocation' | 'order'; readonly id: string; readonly other: string }
  | { readonly type: 'ticket'; readonly id: string };

export interface Recovery {
  readonly class: RecoveryClass;
  readonly cause: RecoveryCause;
}

const stateless: Recovery = { class: 'stateless', cause: { type: 'allow-duplicates' } };
const exclusive: Recovery = { class: 'exclusive', cause: { type: 'allow-duplicates' } };

const treeOf = (resource: Resource): readonly Resource[] => [resource, ...membersOf(resource).flatMap(treeOf)];

/** Whether a meta attribute gives the resource a role, a node of its own or a requirement, even if only under a rule. */
function contradicts({ name, value = '' }: AttributeSet['pairs'][number]): boolean {
  if (name === 'promotable') return metaAttribute(new Map([[name, value]]), name);
  return name === 'requires' ? value !== 'nothing' : name === 'remote-node' || name === 'container';
}

/** Returns a function that finds what, in the definition of a top-level resource, keeps it from being stateless. */
function obstacleFinder(configuration: Configuration): (tree: readonly Resource[]) => RecoveryCause | undefined {
  const templates = templatesIn(configuration.resources);
  const known = references(configuration);
  const inSets = (sets: readonly AttributeSet[]): RecoveryCause | undefined => {
    const pair = sets
      .flatMap((set) => (set.idRef === undefined ? set : known.set(set.idRef))?.pairs ?? [])
      .find(contradicts);
    return pair?.name === undefined ? undefined : { type: 'attribute', name: pair.name };
  };
  const inPart = (part: Resource): RecoveryCause | undefined => {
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

function classify(configuration: Configuration): ReadonlyMap<string, Recovery> {
  const harmless = idsAllowingDuplicates(configuration);
  const classes = new Map<string, Recovery>();
  if (harmless.size === 0) return classes;
  const obstacleIn = obstacleFinder(configuration);
  const treeById = new Map<string, readonly Resource[]>();
  for (const root of configuration.resources) {
    const tree = treeOf(root);
    const other = tree.findLast(({ id, kind }) => kind === 'primitive' && !harmless.has(id))?.id;
    const cause = other === undefined ? obstacleIn(tree) : ({ type: 'group', id: root.id, other } as const);
    for (const { id } of tree.filter((part) => harmless.has(part.id))) {
      classes.set(id, cause === undefined ? stateless : { class: 'dependent', cause });
      treeById.set(id, tree);
    }
  }

  const isStateless = (id: string): boolean => classes.get(id)?.class === 'stateless';
  const ties = tiesOf(configuration);
  for (let hasChanged = true; hasChanged;) {
    hasChanged = false;
    for (const { type, id, dependents, prerequisites } of ties) {
      const other = prerequisites.find((one) => !isStateless(one));
      const cause = type === 'ticket' ? { type, id } : other === undefined ? undefined : { type, id, other };
      if (cause === undefined) continue;
      for (const part of dependents.filter(isStateless).flatMap((one) => treeById.get(one) ?? [])) {
        classes.set(part.id, { class: 'dependent', cause });
        hasChanged = true;
      }
    }
  }
  return classes;
}

const cache = new WeakMap<Configuration, ReadonlyMap<string, Recovery>>();

/** `id` names a primitive, group, clone or bundle, and may have an instance number. An unknown resource is exclusive. */
export function recoveryOf(configuration: Configuration, id: string): Recovery {
  let classes = cache.get(configuration);
  if (classes === undefined) cache.set(configuration, (classes = classify(configuration)));
  return classes.get(resourceIdOf(id)) ?? exclusive;
}

export const recoveryClass = (configuration: Configuration, id: string): RecoveryClass =>
  recoveryOf(configuration, id).class;

/** The classes of the top-level resources. */
export const recoveryClasses = (configuration: Configuration): ReadonlySet<RecoveryClass> =>
  new Set(
    configuration.resources.filter(({ kind }) => kind !== 'template').map(({ id }) => recoveryClass(configuration, id)),
  );

/** The strictest class in the cluster. A cluster without resources is exclusive, because its first one may be. */
export function clusterRecoveryClass(configuration: Configuration): RecoveryClass {
  const classes = recoveryClasses(configuration);
  if (classes.size === 0 || classes.has('exclusive')) return 'exclusive';
  return classes.has('dependent') ? 'dependent' : 'stateless';
}
