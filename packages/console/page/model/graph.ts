/** Prepares the dependency graph for drawing: one box for each top-level resource, split into connected parts. */
import type { Dependencies, Dependency, ResourceOutline } from '@systole/api';

/** All constraints from one box to another, drawn as one arrow from the primary to the dependent. */
export interface Edge {
  readonly from: string;
  readonly to: string;
  readonly constraints: readonly Dependency[];
}

export interface Graph {
  readonly boxes: readonly ResourceOutline[];
  readonly edges: readonly Edge[];
}

/** Maps every resource id to the id of its top-level resource. */
export const ownersOf = (resources: readonly ResourceOutline[]): ReadonlyMap<string, string> =>
  new Map(resources.flatMap(({ id, members }) => [id, ...members].map((name) => [name, id] as const)));

export function graphOf({ resources, constraints }: Dependencies): Graph {
  const owners = ownersOf(resources);
  const edges = new Map<string, Edge>();
  for (const constraint of constraints) {
    const [from, to] = [owners.get(constraint.primary), owners.get(constraint.dependent)];
    if (from === undefined || to === undefined || from === to) continue;
    const key = `${from} ${to}`;
    edges.set(key, { from, to, constraints: [...(edges.get(key)?.constraints ?? []), constraint] });
  }
  return { boxes: resources, edges: [...edges.values()] };
}

function neighboursIn({ edges }: Graph): (id: string) => readonly string[] {
  const pairs = edges.flatMap(({ from, to }) => [[from, to] as const, [to, from] as const]);
  const byBox = Map.groupBy(pairs, ([id]) => id);
  return (id) => (byBox.get(id) ?? []).map(([, other]) => other);
}

/** Breadth-first, so that a limit keeps the nearest boxes. */
function reachable(start: string, neighbours: (id: string) => readonly string[], max: number): ReadonlySet<string> {
  const found = new Set([start]);
  for (const id of found) for (const next of neighbours(id)) if (found.size < max) found.add(next);
  return found;
}

export function connectedParts(graph: Graph): readonly Graph[] {
  const neighbours = neighboursIn(graph);
  const partOf = new Map<string, string>();
  for (const { id } of graph.boxes)
    if (!partOf.has(id)) for (const member of reachable(id, neighbours, Infinity)) partOf.set(member, id);
  const edges = Map.groupBy(graph.edges, ({ from }) => partOf.get(from));
  return [...Map.groupBy(graph.boxes, ({ id }) => partOf.get(id))].map(([part, boxes]) => ({
    boxes,
    edges: edges.get(part) ?? [],
  }));
}

/** The `max` boxes nearest to `centre`, with the edges between them. */
export function neighbourhood(graph: Graph, centre: string, max: number): Graph {
  const kept = reachable(centre, neighboursIn(graph), max);
  return {
    boxes: graph.boxes.filter(({ id }) => kept.has(id)),
    edges: graph.edges.filter(({ from, to }) => kept.has(from) && kept.has(to)),
  };
}
