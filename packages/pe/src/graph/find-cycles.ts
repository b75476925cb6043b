/** Finds ordering cycles, so that they can be reported and broken instead of causing a deadlock. */

/** Indexes of two vertices: the first must finish before the second begins. */
export interface Edge {
  readonly first: number;
  readonly then: number;
}

/** Whether the graph has a topological order. Cheap, so call it before `cycles`. */
export function isAcyclic(count: number, edges: readonly Edge[]): boolean {
  const waitsFor = new Int32Array(count);
  // The edges that leave a vertex form a linked list, which ends in -1.
  const head = new Int32Array(count).fill(-1);
  const next = new Int32Array(edges.length);
  edges.forEach(({ first, then }, index) => {
    waitsFor[then] = (waitsFor[then] as number) + 1;
    next[index] = head[first] as number;
    head[first] = index;
  });
  const sorted: number[] = [];
  for (let at = 0; at < count; at++) if (waitsFor[at] === 0) sorted.push(at);
  for (const vertex of sorted)
    for (let index = head[vertex] as number; index !== -1; index = next[index] as number) {
      const { then } = edges[index] as Edge;
      waitsFor[then] = (waitsFor[then] as number) - 1;
      if (waitsFor[then] === 0) sorted.push(then);
    }
  return sorted.length === count;
}

/**
 * The strongly connected components that have several vertices or a self-loop, each sorted. `after(i)` lists the
 * successors of vertex i. Linear in the number of edges, and iterative so that long chains cannot overflow the stack.
 */
export function cycles(count: number, after: (index: number) => readonly number[]): readonly (readonly number[])[] {
  const found: number[][] = [];
  const order = new Int32Array(count).fill(-1);
  const lowest = new Int32Array(count);
  const isOpen = new Uint8Array(count);
  const open: number[] = [];
  let next = 0;
  for (let root = 0; root < count; root++) {
    if (order[root] !== -1) continue;
    const path: { at: number; links: readonly number[]; link: number }[] = [];
    const enter = (at: number): void => {
      order[at] = lowest[at] = next++;
      open.push(at);
      isOpen[at] = 1;
      path.push({ at, links: after(at), link: 0 });
    };
    enter(root);
    for (let frame = path.at(-1); frame !== undefined; frame = path.at(-1)) {
      const to = frame.links[frame.link++];
      if (to !== undefined) {
        if (order[to] === -1) enter(to);
        else if (isOpen[to] === 1) lowest[frame.at] = Math.min(lowest[frame.at] as number, order[to] as number);
        continue;
      }
      path.pop();
      const { at } = frame;
      const above = path.at(-1);
      if (above !== undefined) lowest[above.at] = Math.min(lowest[above.at] as number, lowest[at] as number);
      if (lowest[at] !== order[at]) continue;
      const part: number[] = [];
      for (let member = open.pop() as number; ; member = open.pop() as number) {
        isOpen[member] = 0;
        part.push(member);
        if (member === at) break;
      }
      if (part.length > 1 || frame.links.includes(at)) found.push(part.toSorted((a, b) => a - b));
    }
  }
  return found;
}
