/**
 * Resolves the ids in constraints. An id names a resource or, failing that, a template (all primitives that use it) or
 * a tag (all its members). The id of a cloned resource (`web` for `web:0`) refers to the clone.
 */
import type { ResourceSet, Role } from '@systole/cib';
import { fail, ok, type Result } from '@systole/kernel';
import { type ClusterState, type Instance, topOf } from '../observe/cluster-state.ts';
import type { RoleFilter } from './relations.ts';

/** A resource set whose members have been looked up. */
export interface ResolvedSet extends Omit<ResourceSet, 'members'> {
  readonly members: readonly Instance[];
}

/** The error is the reason why the constraint is ignored. */
export type Resolved<T> = Result<readonly T[], string>;

export class References {
  readonly #state: ClusterState;
  /** The resource ids behind each tag and template. */
  readonly #collections: Map<string, readonly string[]>;

  constructor(state: ClusterState) {
    this.#state = state;
    this.#collections = new Map(state.cib.configuration.tags.map(({ id, members }) => [id, members]));
    for (const [template, users] of Map.groupBy(state.primitives, ({ definition }) => definition.template)) {
      if (template !== undefined) this.#collections.set(template, [...new Set(users.map(({ configId }) => configId))]);
    }
  }

  /** Whether the id names a tag or template. */
  isCollection(id: string): boolean {
    return this.#resource(id) === undefined && (this.#collections.get(id)?.length ?? 0) > 0;
  }

  resolve(sets: readonly ResourceSet[]): Resolved<ResolvedSet> {
    const resolved: ResolvedSet[] = [];
    for (const given of sets) {
      const set = given.idRef === undefined ? given : this.#state.ruleContext.references.resourceSet(given.idRef);
      if (set === undefined) return fail(`resource set "${given.idRef}" does not exist`);
      const members: Instance[] = [];
      for (const member of set.members)
        for (const id of this.#expand(member)) {
          const resource = this.#resource(id);
          if (resource === undefined) return fail(`there is no resource, template or tag "${id}"`);
          members.push(resource);
        }
      resolved.push({ ...set, members });
    }
    return ok(resolved);
  }

  #expand(id: string): readonly string[] {
    return (this.isCollection(id) ? this.#collections.get(id) : undefined) ?? [id];
  }

  #resource(id: string): Instance | undefined {
    const exact = this.#state.instanceById.get(id);
    if (exact !== undefined) return exact;
    const cloned = this.#state.instancesByConfigId.get(id)?.[0];
    return cloned && topOf(cloned, false);
  }
}

/** A plain reference is equivalent to an unordered set, because it may name a tag or template. */
export const setOf = (id: string): ResourceSet => ({ members: [id], sequential: false });

export const roleFilter = (role: Role | undefined): RoleFilter =>
  role === 'Promoted' || role === 'Unpromoted' ? role : undefined;
