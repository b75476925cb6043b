/**
 * Finds the stateless resources, whose recovery needs nothing from the rest of the cluster: no quorum, no fencing and no
 * grace period. They allow duplicates, and so does everything that a constraint connects them to.
 */
import type { AttributeSet } from '../model/attributes.ts';
import type { Configuration } from '../model/configuration.ts';
import type { Constraint } from '../model/constraints.ts';
import { resourceIdOf } from '../model/instance-name.ts';
import type { Resource } from '../model/resources.ts';
import { metaAttribute } from '../options/read.ts';
import { references } from '../rules/references.ts';
import { allowsDuplicates } from './duplicates.ts';
import { allPrimitives, membersOf, templatesIn } from './primitives.ts';

const cache = new WeakMap<Configuration, ReadonlySet<string>>();

const treeOf = (resource: Resource): readonly Resource[] => [resource, ...membersOf(resource).flatMap(treeOf)];

/** Whether a meta attribute gives the resource a role, a node of its own or a requirement, even if only under a rule. */
function contradicts({ name, value = '' }: AttributeSet['pairs'][number]): boolean {
  if (name === 'promotable') return metaAttribute(new Map([[name, value]]), name);
  return name === 'requires' ? value !== 'nothing' : name === 'remote-node' || name === 'container';
}

/** The resources, templates and tags that a constraint ties together. A ticket stands for something that has state. */
function partiesOf(constraint: Constraint): readonly (string | undefined)[] {
  if (constraint.kind === 'location') return [];
  const inSets = (constraint.sets ?? []).flatMap(({ idRef, members }) => idRef ?? members);
  if (constraint.kind === 'ticket') return ['#ticket', constraint.resource, ...inSets];
  if (constraint.kind === 'order') return [constraint.first, constraint.then, ...inSets];
  return [constraint.dependent, constraint.primary, ...inSets];
}

function findStateless(configuration: Configuration): ReadonlySet<string> {
  const { resources, resourceDefaults, constraints, tags } = configuration;
  const templates = templatesIn(resources);
  const known = references(configuration);
  const isPlain = (sets: readonly AttributeSet[]): boolean =>
    !sets.some((set) => (set.idRef === undefined ? set : known.set(set.idRef))?.pairs.some(contradicts));
  const isOrdinary = (part: Resource): boolean => {
    if (part.kind !== 'primitive') return isPlain(part.meta);
    const template = templates.get(part.template ?? '');
    const agent = part.agent ?? template?.agent;
    return agent?.class !== 'stonith' && agent?.type !== 'remote' && isPlain([...part.meta, ...(template?.meta ?? [])]);
  };
  const trees = resources
    .filter(({ id }) => allowsDuplicates(configuration, id))
    .map(treeOf)
    .filter((tree) => isPlain(resourceDefaults) && tree.every(isOrdinary));
  const ids = new Set(trees.flat().map(({ id }) => id));
  if (ids.size === 0) return ids;

  const primitives = allPrimitives(resources);
  const expand = (id: string): readonly string[] =>
    templates.has(id) ? primitives.filter(({ template }) => template === id).map((one) => one.id) : [id];
  const membersOfTag = new Map(tags.map(({ id, members }) => [id, members]));
  const ties = [
    ...trees.map((tree) => tree.map(({ id }) => id)),
    ...constraints.map((one) =>
      partiesOf(one).flatMap((id) => (id === undefined ? [] : (membersOfTag.get(id) ?? [id]).flatMap(expand))),
    ),
  ];
  for (let count = Infinity; ids.size < count;) {
    count = ids.size;
    for (const tie of ties) if (!tie.every((id) => ids.has(id))) for (const id of tie) ids.delete(id);
  }
  return ids;
}

/** The ids of the stateless primitives, groups and clones. */
export function statelessResources(configuration: Configuration): ReadonlySet<string> {
  let ids = cache.get(configuration);
  if (ids === undefined) cache.set(configuration, (ids = findStateless(configuration)));
  return ids;
}

/** `id` may have an instance number. */
export const isStateless = (configuration: Configuration, id: string): boolean =>
  statelessResources(configuration).has(resourceIdOf(id));

/** Whether the cluster has resources, and all of them are stateless. Such a cluster needs neither fencing nor quorum. */
export function allStateless(configuration: Configuration): boolean {
  const ids = statelessResources(configuration);
  return ids.size > 0 && configuration.resources.every(({ kind, id }) => kind === 'template' || ids.has(id));
}
