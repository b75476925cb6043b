/** Makes the orderings acyclic, giving up the least important ones first. */
import { cycles, type Edge, isAcyclic } from '../../graph/find-cycles.ts';
import type { Firmness } from '../decide/dependency.ts';

export interface Untangled {
  readonly edges: readonly Edge[];
  /** Cycles of essential orderings. Their steps, and all that wait for them, are in `omitted`. */
  readonly deadlocks: readonly (readonly number[])[];
  readonly omitted: ReadonlySet<number>;
  /** Cycles that were broken by dropping configured orderings, and by dropping only optional ones. */
  readonly conflicts: readonly (readonly number[])[];
  readonly optionalConflicts: readonly (readonly number[])[];
}

export function untangle(
  count: number,
  { essential, configured, optional, advisory }: Readonly<Record<Firmness, readonly Edge[]>>,
): Untangled {
  const all = essential.concat(configured, optional, advisory);
  if (isAcyclic(count, all))
    return { edges: all, deadlocks: [], omitted: new Set(), conflicts: [], optionalConflicts: [] };
  const deadlocks = cycles(count, successorsIn(essential));
  const omitted = new Set(deadlocks.flat());
  const after = successorsIn(essential.concat(configured, optional));
  for (const vertex of omitted) for (const next of after(vertex)) omitted.add(next);
  const remains = ({ first, then }: Edge): boolean => !omitted.has(first) && !omitted.has(then);
  const required = merge(count, essential.filter(remains), configured.filter(remains));
  const requested = merge(count, required.edges, optional.filter(remains));
  return {
    edges: merge(count, requested.edges, advisory.filter(remains)).edges,
    deadlocks,
    omitted,
    conflicts: required.broken,
    optionalConflicts: requested.broken,
  };
}

function successorsIn(edges: readonly Edge[]): (vertex: number) => readonly number[] {
  const outgoing = Map.groupBy(edges, ({ first }) => first);
  return (vertex) => outgoing.get(vertex)?.map(({ then }) => then) ?? [];
}

/** Adds the weak edges to the acyclic firm ones, except for some that lie on cycles. */
function merge(
  count: number,
  firm: readonly Edge[],
  weak: readonly Edge[],
): { readonly edges: readonly Edge[]; readonly broken: Untangled['conflicts'] } {
  const broken = cycles(count, successorsIn(firm.concat(weak)));
  const cycleOf = new Map(broken.flatMap((cycle) => cycle.map((vertex) => [vertex, cycle] as const)));
  const isOnCycle = ({ first, then }: Edge): boolean => cycleOf.has(first) && cycleOf.get(first) === cycleOf.get(then);
  const dropped = backwardEdges([...cycleOf.keys()], firm.filter(isOnCycle), weak.filter(isOnCycle));
  return { edges: firm.concat(weak.filter((edge) => !dropped.has(edge))), broken };
}

/** Sorts topologically. Whenever that is stuck, a vertex that waits only for weak edges goes next, and loses them. */
function backwardEdges(vertices: readonly number[], firm: readonly Edge[], weak: readonly Edge[]): ReadonlySet<Edge> {
  const waits = new Map(vertices.map((vertex) => [vertex, { firm: 0, weak: 0 }]));
  const successors = { firm: successorsIn(firm), weak: successorsIn(weak) };
  const ready: number[] = [];
  const candidates: number[] = [];
  const adjust = (vertex: number, change: number): void => {
    for (const kind of ['firm', 'weak'] as const)
      for (const next of successors[kind](vertex)) {
        const left = waits.get(next) ?? { firm: 0, weak: 0 };
        left[kind] += change;
        if (change < 0 && left.firm === 0) (left.weak === 0 ? ready : candidates).push(next);
      }
  };
  for (const vertex of vertices) adjust(vertex, 1);
  for (const vertex of vertices) if (waits.get(vertex)?.firm === 0) candidates.push(vertex);
  const position = new Map<number, number>();
  for (let next = candidates.pop(); next !== undefined; next = ready.pop() ?? candidates.pop()) {
    if (position.has(next)) continue;
    position.set(next, position.size);
    adjust(next, -1);
  }
  return new Set(weak.filter(({ first, then }) => (position.get(first) ?? 0) >= (position.get(then) ?? 0)));
}
