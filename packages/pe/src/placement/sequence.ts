/** Decides who chooses first. Choices are final, so important resources come early and primaries precede dependents. */
import { INFINITY, type Score } from '@systole/cib';
import { type GroupInstance, type Instance, type Node, primitivesOf, topOf } from '../observe/cluster-state.ts';
import { restrictionsOn } from './adjustments.ts';
import type { Context } from './context.ts';
import { askingPrimaries, considerDependents, wishOf } from './dependents.ts';
import { leadOf, type Link, tailOf, unitsIn } from './links.ts';
import { sourceOf } from './primaries.ts';
import { compareEquals } from './capacity.ts';
import type { ScoreSheet } from './score-sheet.ts';

/** What is placed in one step. The members of a group are placed one by one. */
export type Unit = Exclude<Instance, GroupInstance>;

/** Each unit has two turns: in the first it calls for its primaries, and in the second, after theirs, it chooses. */
interface Turn {
  readonly unit: Unit;
  readonly isReady: boolean;
}

export function placementSequence(context: Context): readonly Turn[] {
  const { roots, options } = context.state;
  const ranked = options.placementStrategy === 'default' ? roots : byClaimToCapacity(context);
  // Connections decide which remote and guest nodes the other resources can use.
  const connections = ranked.filter((root) => root.kind === 'primitive' && root.isConnection);
  const pinned = options.placementStrategy === 'default' ? [] : ranked.filter((root) => isPinned(context, root));
  return primariesFirst(context, [...connections, ...pinned, ...ranked]);
}

const isPinned = ({ restrictions }: Context, root: Instance): boolean =>
  restrictions.size > 0 &&
  primitivesOf(root).some((one) => restrictionsOn(restrictions, one).some(({ isPin }) => isPin));

function primariesFirst(context: Context, roots: readonly Instance[]): readonly Turn[] {
  const waiting = roots
    .flatMap(unitsOf)
    .map((unit) => ({ unit, isReady: false }))
    .toReversed();
  const seen = new Set<Unit>();

  const sequence: Turn[] = [];
  /** For each group, the members that are waiting for their primaries. The earliest member is last. */
  const waitingMembers = new Map<Instance, Unit[]>();
  for (let next = waiting.pop(); next !== undefined; next = waiting.pop()) {
    const { unit, isReady } = next;
    const members = (unit.parent && waitingMembers.get(unit.parent)) ?? [];
    if (isReady) {
      members.pop();
      sequence.push(next);
      continue;
    }
    // A cycle is cut at the link that closes it, but never inside a group: no member overtakes an earlier one.
    if (seen.has(unit) || (members.at(-1)?.index ?? unit.index) < unit.index) continue;
    seen.add(unit);
    sequence.push(next);
    members.push(unit);
    if (unit.parent !== undefined) waitingMembers.set(unit.parent, members);
    waiting.push({ unit, isReady: true });
    for (const primary of primariesOf(context, unit).toReversed()) waiting.push({ unit: primary, isReady: false });
  }
  return sequence;
}

function unitsOf(instance: Instance): readonly Unit[] {
  const top = topOf(instance, true);
  if (top.kind !== 'group') return [top];
  return instance.kind === 'group' ? instance.children : [instance];
}

function primariesOf({ links }: Context, unit: Unit): readonly Unit[] {
  const all =
    unit.kind === 'primitive'
      ? links.toPrimaries(unit)
      : [...new Set([unit, ...unit.children].flatMap((part) => links.toPrimaries(part)))];
  // A group is not interrupted for a resource that follows one of its members.
  return all.flatMap(({ primary }) => unitsOf(primary.parent === unit.parent ? primary : topOf(primary, true)));
}

/** Estimates scores before anything is placed: a dependent will go where its primaries want to be. */
function expectedScores(context: Context): (resource: Instance) => ScoreSheet {
  const { state, board, ownScores } = context;
  const onward = (resource: Instance): readonly Link[] => askingPrimaries(context, resource);
  const known = new Map<Instance, ScoreSheet>();
  const scoresOf = (resource: Instance): ScoreSheet => known.get(tailOf(resource)) ?? ownScores(resource);
  for (const { unit, isReady } of primariesFirst(context, state.roots)) {
    if (!isReady) continue;
    let scores = ownScores(unit);
    for (const link of onward(unit)) {
      if (link.score < INFINITY) {
        scores = considerDependents(context, unit, scores, [link], { onward });
        continue;
      }
      // A mandatory link passes everything on unchanged, so the primary's sum can be reused.
      const theirs = scoresOf(leadOf(link.primary));
      const wish = wishOf(context, link, theirs, 1);
      const next = scores.plus(sourceOf(link), (node) => wish[node.index] ?? 0);
      if (board.hasCandidate(next)) scores = next;
    }
    known.set(unit, scores);
  }
  return scoresOf;
}

/** The node that stands for all on which a resource is active. A bundle is active where its containers are. */
function homeOf(root: Instance): Node | undefined {
  if (root.kind === 'group') return root.activeNodes.toSorted((a, b) => a.index - b.index)[0];
  return (root.kind === 'bundle' ? unitsIn(root) : [root]).flatMap(({ activeNodes }) => activeNodes)[0];
}

/** Among equal priorities, running resources claim capacity first, so that a newcomer does not displace them. */
function byClaimToCapacity(context: Context): readonly Instance[] {
  const { state, board } = context;
  const scoresOf = expectedScores(context);
  const nodes = [
    ...board.available.toSorted((a, b) => compareEquals(context, a, b, undefined)),
    ...state.nodes.filter((node) => !board.slot(node).isAvailable),
  ];
  const claims = state.roots.map((root) => {
    const scores = scoresOf(root);
    const current = homeOf(root);
    const atHome: Score = current === undefined ? -INFINITY : scores.on(current);
    return { root, scores, atHome };
  });
  claims.sort((a, b) => {
    const order = b.root.priority - a.root.priority || b.atHome - a.atHome;
    if (order !== 0) return order;
    const node = nodes.find((each) => a.scores.on(each) !== b.scores.on(each));
    return node === undefined ? 0 : b.scores.on(node) - a.scores.on(node);
  });
  return claims.map(({ root }) => root);
}
