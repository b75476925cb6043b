/**
 * Resolves the ids in constraints. An id names a resource or, failing that, a template (all primitives that use it) or
 * a tag (all its members). The history name of a clone's instances (`web` for `web:0`) refers to the clone.
 *
 * Lookups use maps: the number of constraints grows with the number of resources, so linear searches would be
 * quadratic.
 */
import { valuesOf, type Primitive, type Resource, type ResourceSet, type Template } from '@systole/cib';
import { unreachable } from '@systole/kernel';
import { topOf, type Instance, type Node } from '../cluster-state/nodes-and-instances.ts';
import type { Message, ClusterState } from '../cluster-state/cluster-state.ts';

/** The result of resolving an id. */
type Reference =
  | { readonly type: 'resource'; readonly resource: Instance }
  | { readonly type: 'several'; readonly ids: readonly string[] }
  | { readonly type: 'unknown' };

export interface References {
  resource(id: string): Instance | undefined;
  lookUp(id: string): Reference;
  /** The set itself, or the set that its `id-ref` points to. */
  set(set: ResourceSet): ResourceSet | undefined;
  /** The set's members with templates and tags expanded; undefined if a member does not exist. */
  members(set: ResourceSet, constraintId: string): readonly Instance[] | undefined;
  /** A primitive's parameters on a node, for rules that compare against them. */
  parameters(resource: Instance, node: Node): ReadonlyMap<string, string>;
  readonly messages: Message[];
}

export function referencesIn(clusterState: ClusterState): References {
  const byHistoryId = new Map<string, Instance>();
  for (const instance of clusterState.instances) {
    if (instance.historyId !== undefined && !byHistoryId.has(instance.historyId)) {
      byHistoryId.set(instance.historyId, instance);
    }
  }
  const tags = new Map(clusterState.cib.configuration.tags.map((tag) => [tag.id, tag.members]));
  const messages: Message[] = [];

  const resource = (id: string): Instance | undefined => {
    const known = clusterState.instanceById.get(id);
    if (known !== undefined) return known;
    const instance = byHistoryId.get(id);
    return instance === undefined ? undefined : topOf(instance, false);
  };
  const lookUp = (id: string): Reference => {
    const known = resource(id);
    if (known !== undefined) return { type: 'resource', resource: known };
    const several = clusterState.templateUsers.get(id) ?? tags.get(id);
    return several === undefined || several.length === 0 ? { type: 'unknown' } : { type: 'several', ids: several };
  };
  const members = (set: ResourceSet, constraintId: string): readonly Instance[] | undefined => {
    const found: Instance[] = [];
    for (const member of set.members) {
      const reference = lookUp(member);
      const ids = reference.type === 'several' ? reference.ids : [member];
      for (const id of ids) {
        const instance = resource(id);
        if (instance === undefined) {
          messages.push(unknown(constraintId, id));
          return undefined;
        }
        found.push(instance);
      }
    }
    return found;
  };
  const set = (given: ResourceSet): ResourceSet | undefined =>
    given.idRef === undefined ? given : clusterState.ruleContext.references.resourceSet(given.idRef);
  const primitives = new Map<string, Primitive | Template>();
  const parameters = (instance: Instance, node: Node): ReadonlyMap<string, string> => {
    if (primitives.size === 0) indexPrimitives(clusterState.cib.configuration.resources, primitives);
    const own = primitives.get(instance.configId);
    const template = own?.kind === 'primitive' && own.template !== undefined ? primitives.get(own.template) : undefined;
    const context = { ...clusterState.ruleContext, nodeAttributes: node.attributes };
    return valuesOf([...(own?.parameters ?? []), ...(template?.parameters ?? [])], context);
  };
  return { resource, lookUp, set, members, parameters, messages };
}

/** The error for a constraint that is ignored because it refers to an unknown id. */
export const unknown = (constraintId: string, id: string): Message => ({
  level: 'error',
  text: `constraint ${constraintId} is ignored: there is no resource, template or tag "${id}"`,
});

export const ignored = (constraintId: string, why: string): Message => ({
  level: 'error',
  text: `constraint ${constraintId} is ignored: ${why}`,
});

function indexPrimitives(resources: readonly Resource[], into: Map<string, Primitive | Template>): void {
  for (const resource of resources) {
    switch (resource.kind) {
      case 'primitive':
      case 'template':
        into.set(resource.id, resource);
        break;
      case 'group':
        indexPrimitives(resource.members, into);
        break;
      case 'clone':
        indexPrimitives([resource.member], into);
        break;
      case 'bundle':
        if (resource.primitive !== undefined) indexPrimitives([resource.primitive], into);
        break;
      default:
        unreachable(resource);
    }
  }
}
