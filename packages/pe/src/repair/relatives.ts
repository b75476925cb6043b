/** Which top-level resources are connected to each other, directly or not. */
import type { ColocationRelation, Constraints, OrderRelation } from '../constraints/relations.ts';
import { append } from '../graph/lists.ts';
import { type Instance, topOf } from '../observe/cluster-state.ts';

/** Stands between the two sides of a relation, which keeps the number of edges linear for resource sets. */
interface Junction {
  readonly kind: 'junction';
}

type Vertex = Instance | Junction;
type Edges = ReadonlyMap<Vertex, readonly Vertex[]>;

/** The inverse of a symmetric order has its sides exchanged. */
export const dependentSideOf = ({ isInverse }: OrderRelation): 'first' | 'then' => (isInverse ? 'first' : 'then');

export class Relatives {
  readonly #prerequisites = new Map<Vertex, Vertex[]>();
  readonly #dependents = new Map<Vertex, Vertex[]>();
  readonly #sets = new Map<Instance, ReadonlySet<Instance>>();

  constructor(colocations: readonly ColocationRelation[], orders: Constraints['orders'] = []) {
    for (const { primary, dependent } of colocations) this.connect([primary], [dependent]);
    for (const order of orders) this.connect(order.isInverse ? order.then : order.first, order[dependentSideOf(order)]);
  }

  connect(prerequisites: readonly Instance[], dependents: readonly Instance[]): void {
    const junction: Junction = { kind: 'junction' };
    const link = (from: Vertex, to: Vertex): void => {
      append(this.#dependents, from, to);
      append(this.#prerequisites, to, from);
    };
    for (const one of prerequisites) link(topOf(one, true), junction);
    for (const one of dependents) link(junction, topOf(one, true));
    if (this.#sets.size > 0) this.#sets.clear();
  }

  /** Includes the instance's own top-level resource. All members of a set get the same object. */
  of(instance: Instance): ReadonlySet<Instance> {
    const root = topOf(instance, true);
    const known = this.#sets.get(root);
    if (known !== undefined) return known;
    const found = new Set(reach([root], [this.#prerequisites, this.#dependents], Infinity));
    for (const member of found) this.#sets.set(member, found);
    return found;
  }

  /** The resource and everything that depends on it. The search ends as soon as it has found more than `limit`. */
  withDependents(root: Instance, limit: number): readonly Instance[] {
    return reach([root], [this.#dependents], limit);
  }

  /** The resources and everything on which they depend, with the same limit. */
  withPrerequisites(roots: readonly Instance[], limit: number): readonly Instance[] {
    return reach(roots, [this.#prerequisites], limit);
  }
}

function reach(roots: readonly Instance[], directions: readonly Edges[], limit: number): readonly Instance[] {
  const found = [...roots];
  const seen = new Set<Vertex>(roots);
  for (const vertex of seen) {
    for (const edges of directions) {
      for (const next of edges.get(vertex) ?? []) {
        if (seen.has(next)) continue;
        seen.add(next);
        if (next.kind !== 'junction' && found.push(next) > limit) return found;
      }
    }
  }
  return found;
}
