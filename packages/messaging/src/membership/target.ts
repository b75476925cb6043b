/**
 * Chooses the target membership: a fully connected set of nodes that includes this one.
 *
 * Nodes are bits in a mask, in ascending id order. `graph[x]` is the mask of nodes that have two-way connectivity with
 * x. If the graph is complete, the answer is immediate. Otherwise the maximal cliques containing this node are
 * enumerated (Bron–Kerbosch with pivoting, limited to 5000 steps, after which the best clique is extended greedily).
 *
 * No stealing: a node in another view is not separated from a member that it still hears and that cannot join too,
 * unless the result is quorate and its current view is not. Without this rule, four nodes connected in a ring would
 * remain in two half-formed views indefinitely.
 */
import { invariant } from '@systole/kernel';

export interface Neighbour {
  /** Mask of the members of the view that the node reports. */
  readonly view: number;
  /** Mask of the nodes that it hears. */
  readonly hears: number;
  /** Whether its view is active and quorate. */
  readonly quorate: boolean;
}

export interface TargetInput {
  readonly self: number;
  readonly graph: readonly number[];
  /** Mask of our members that have not restarted, announced their departure or moved to another view. */
  readonly present: number;
  /** Whether our view is active and quorate. If so, retaining its members has the highest priority. */
  readonly quorate: boolean;
  /** Mask of the nodes that win a tie. */
  readonly preferred: number;
  /** Returns a node's self-reported state. Called only for nodes outside our view. */
  readonly neighbour: (node: number) => Neighbour | undefined;
  readonly votes: (mask: number) => number;
  readonly enough: (mask: number) => boolean;
}

const stepsMax = 5000;

export function bitCount(mask: number): number {
  let rest = mask - ((mask >>> 1) & 0x55555555);
  rest = (rest & 0x33333333) + ((rest >>> 2) & 0x33333333);
  return Math.imul((rest + (rest >>> 4)) & 0x0f0f0f0f, 0x01010101) >>> 24;
}

const lowest = (mask: number): number => 31 - Math.clz32(mask & -mask);

/** Whether `a` is preferred to `b`. This is a total order: different masks never tie. */
function isBetter(input: TargetInput, a: number, b: number): boolean {
  if (a === b) return false;
  const [firstA, firstB] = input.quorate
    ? [bitCount(a & input.present), bitCount(b & input.present)]
    : [input.enough(a) ? 1 : 0, input.enough(b) ? 1 : 0];
  if (firstA !== firstB) return firstA > firstB;
  const [votesA, votesB] = [input.votes(a), input.votes(b)];
  if (votesA !== votesB) return votesA > votesB;
  const [sizeA, sizeB] = [bitCount(a), bitCount(b)];
  if (sizeA !== sizeB) return sizeA > sizeB;
  const [preferredA, preferredB] = [bitCount(a & input.preferred), bitCount(b & input.preferred)];
  if (preferredA !== preferredB) return preferredA > preferredB;
  return (a & (1 << lowest(a ^ b))) !== 0;
}

function largestClique(input: TargetInput): number {
  const { graph, self } = input;
  const me = (1 << self) >>> 0;
  const neighbours = ((graph[self] ?? 0) & ~me) >>> 0;
  let complete = true;
  for (let rest = neighbours; rest !== 0; rest &= rest - 1) {
    const mask = (neighbours & ~(1 << lowest(rest))) >>> 0;
    if (((graph[lowest(rest)] ?? 0) & mask) >>> 0 !== mask) {
      complete = false;
      break;
    }
  }
  if (complete) return (neighbours | me) >>> 0;

  let best = me;
  let steps = 0;
  const grow = (clique: number, candidates: number, excluded: number): void => {
    steps += 1;
    if (steps > stepsMax) return;
    if (candidates === 0) {
      if (excluded === 0 && isBetter(input, clique >>> 0, best)) best = clique >>> 0;
      return;
    }
    let pivot = lowest(candidates);
    for (let rest = candidates; rest !== 0; rest &= rest - 1) {
      if (bitCount(candidates & (graph[lowest(rest)] ?? 0)) > bitCount(candidates & (graph[pivot] ?? 0)))
        pivot = lowest(rest);
    }
    let [open, closed] = [candidates, excluded];
    for (let rest = candidates & ~(graph[pivot] ?? 0); rest !== 0; rest &= rest - 1) {
      const bit = 1 << lowest(rest);
      const around = graph[lowest(rest)] ?? 0;
      grow(clique | bit, open & around, closed & around);
      open &= ~bit;
      closed |= bit;
    }
  };
  grow(me, neighbours, 0);
  if (steps > stepsMax) best = fillGreedily(graph, best, neighbours);
  return best;
}

function fillGreedily(graph: readonly number[], clique: number, candidates: number): number {
  let grown = clique;
  for (let rest = candidates & ~clique; rest !== 0; rest &= rest - 1) {
    const node = lowest(rest);
    if (((graph[node] ?? 0) & grown) >>> 0 === grown >>> 0) grown |= 1 << node;
  }
  return grown >>> 0;
}

/** Returns the mask of the best clique, without the nodes that may not be taken from their views. */
export function chooseTarget(input: TargetInput): number {
  let target = largestClique(input);
  for (let changed = true; changed;) {
    changed = false;
    const newcomers = target & ~input.present & ~(1 << input.self);
    if (newcomers === 0) break;
    const quorate = input.enough(target);
    for (let rest = newcomers; rest !== 0; rest &= rest - 1) {
      const node = lowest(rest);
      const neighbour = input.neighbour(node);
      if (neighbour === undefined || (quorate && !neighbour.quorate)) continue;
      const stranded = neighbour.view & neighbour.hears & ~target;
      if (stranded === 0) continue;
      target = (target & ~(1 << node)) >>> 0;
      changed = true;
      break;
    }
  }
  invariant((target & (1 << input.self)) !== 0, 'a node is in its own target membership');
  return target;
}
