/** Utilization: keeps a resource off the nodes that lack the capacity for it and for what must run with it. */
import { INFINITY } from '@systole/cib';
import { type Instance, type Node, type PrimitiveInstance, primitivesOf, cloneOf } from '../observe/cluster-state.ts';
import type { Board } from './board.ts';
import type { Context } from './context.ts';
import { affectsNodes, leadOf } from './links.ts';
import type { ScoreSheet, Shortage } from './score-sheet.ts';

type Amounts = ReadonlyMap<string, number>;

export interface Fit {
  readonly scores: ScoreSheet;
  /** If no node can hold the dependents too: the one that leaves the most room for them. */
  readonly roomiest?: Node | undefined;
}

export function fitCapacity(context: Context, instance: PrimitiveInstance, scores: ScoreSheet): Fit {
  const { state, board } = context;
  if (state.options.placementStrategy === 'default') return { scores };
  const candidates = board.candidates(scores);
  const requiring = (needed: Amounts): ScoreSheet => withRoomFor(board, needed, scores);
  if (candidates.length <= 1) return { scores: requiring(instance.utilization) };
  const together = requiring(jointNeeds(context, instance));
  if (board.hasCandidate(together)) return { scores: together };
  const roomiest = candidates.reduce((best, node) => (compareCapacity(board, node, best) < 0 ? node : best));
  return { scores: requiring(instance.utilization), roomiest };
}

/** Bans the nodes that have less free capacity than is needed. */
function withRoomFor(board: Board, needed: Amounts, scores: ScoreSheet): ScoreSheet {
  const lacking = new Map<Node, readonly Shortage[]>();
  for (const node of board.unbanned(scores)) {
    const found = shortages(needed, board.slot(node).free);
    if (found.length > 0) lacking.set(node, found);
  }
  return scores.banning(
    (node) => ({ type: 'utilization', lacking: lacking.get(node) ?? [] }),
    (node) => lacking.has(node),
  );
}

function shortages(needs: Amounts, capacity: Amounts): readonly Shortage[] {
  const found: Shortage[] = [];
  for (const [name, needed] of needs) {
    const free = capacity.get(name) ?? 0;
    if (needed > free) found.push({ name, needed, free });
  }
  return found;
}

/** The utilization of everything that is not placed yet and must share a node with the instance. */
function jointNeeds({ links, board }: Context, instance: PrimitiveInstance): Amounts {
  const total = new Map<string, number>();
  const companions = new Set<Instance>([instance]);
  for (const companion of companions) {
    if (companion === cloneOf(instance)) continue;
    const oneCopy = oneCopyOf(companion);
    if (oneCopy.some((part) => board.placeOf(part) !== undefined)) continue;
    for (const { utilization } of oneCopy)
      for (const [name, amount] of utilization) total.set(name, (total.get(name) ?? 0) + amount);
    for (const link of [...links.fromDependents(companion), ...links.toPrimaries(companion)]) {
      if (link.score < INFINITY || !affectsNodes(link) || link.primaryRole !== undefined) continue;
      companions.add(leadOf(link.primary));
      companions.add(leadOf(link.dependent));
    }
  }
  return total;
}

function oneCopyOf(resource: Instance): readonly PrimitiveInstance[] {
  if (resource.kind === 'bundle') return resource.replicas.slice(0, 1).map(({ container }) => container);
  return resource.kind === 'clone' ? resource.children.slice(0, 1).flatMap(primitivesOf) : primitivesOf(resource);
}

/** Negative if `a` has more free capacity than `b`, that is, if it is ahead in more attributes. */
function compareCapacity(board: Board, a: Node, b: Node): number {
  const [ours, theirs] = [board.slot(a).free, board.slot(b).free];
  let balance = 0;
  for (const [name, amount] of ours) balance += Math.sign((theirs.get(name) ?? 0) - amount);
  for (const [name, amount] of theirs) if (!ours.has(name)) balance += Math.sign(amount);
  return balance;
}

/** Orders nodes with equal scores according to `placement-strategy`. */
export function compareEquals(
  { state, board }: Context,
  a: Node,
  b: Node,
  current: Node | undefined,
  excessLoad = board.slot(a).load - board.slot(b).load,
): number {
  const strategy = state.options.placementStrategy;
  const byName = a.name < b.name ? -1 : 1;
  if (strategy === 'minimal') return byName;
  return (
    (strategy === 'balanced' ? compareCapacity(board, a, b) : 0) ||
    excessLoad ||
    Number(b === current) - Number(a === current) ||
    byName
  );
}

/**
 * Whether the current node would win against each tied node if that node held all remote connections. Connections
 * count as load and fail over on any delay, so their location must never be the reason to move a running resource.
 */
export function staysDespiteConnections(context: Context, current: Node, tied: readonly Node[]): boolean {
  const { board } = context;
  if (board.movableConnections === 0) return false;
  const ownLoad = (node: Node): number => board.slot(node).load - board.slot(node).connections;
  return tied.every((other) => {
    const excessLoad = ownLoad(current) - ownLoad(other) - (other.kind === 'member' ? board.movableConnections : 0);
    return other === current || compareEquals(context, current, other, current, excessLoad) < 0;
  });
}
