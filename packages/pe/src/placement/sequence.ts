/** Decides who chooses first. Choices are final, so important resources come early and primaries precede dependents. */
import { INFINITY, type Score } from '@systole/cib';
import { type GroupInstance, type Instance, topOf } from '../observe/cluster-state.ts';
import type { Context } from './context.ts';
import { isMandatory, leadOf } from './links.ts';

/** What is placed in one step. The members of a group are placed one by one. */
export type Unit = Exclude<Instance, GroupInstance>;

export function placementSequence(context: Context): readonly Unit[] {
  const { roots, options } = context.state;
  const ranked = options.placementStrategy === 'default' ? roots : byClaimToCapacity(context);
  // Connections decide which remote and guest nodes the other resources can use.
  const connections = ranked.filter((root) => root.kind === 'primitive' && root.isConnection);
  const waiting = [...connections, ...ranked].flatMap(unitsOf).map((unit) => ({ unit, isReady: false })).reverse();
  const seen = new Set<Unit>();
  const sequence: Unit[] = [];
  for (let next = waiting.pop(); next !== undefined; next = waiting.pop()) {
    const { unit, isReady } = next;
    if (isReady) sequence.push(unit);
    if (seen.has(unit)) continue;
    seen.add(unit);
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
  return [unit, ...unit.children]
    .flatMap((part) => links.toPrimaries(part))
    .sort((a, b) => Number(isMandatory(b)) - Number(isMandatory(a)))
    .flatMap(({ primary }) => unitsOf(primary));
}

/** Among equal priorities, running resources claim capacity first, so that a newcomer does not displace them. */
function byClaimToCapacity({ state, ownScores }: Context): readonly Instance[] {
  const claims = state.roots.map((root) => {
    const scores = ownScores(leadOf(root));
    const [current] = root.activeNodes;
    const atHome: Score = current === undefined ? -INFINITY - 1 : scores.on(current);
    return { root, scores, atHome };
  });
  claims.sort((a, b) => {
    const order = b.root.priority - a.root.priority || b.atHome - a.atHome;
    if (order !== 0) return order;
    const node = state.nodes.find((each) => a.scores.on(each) !== b.scores.on(each));
    return node === undefined ? 0 : b.scores.on(node) - a.scores.on(node);
  });
  return claims.map(({ root }) => root);
}
