/** Lists the tests of hot standby instances that are in progress. The cluster is not idle until they have finished. */
import type { Constraints } from '../constraints/relations.ts';
import type { Wait } from '../constraints/roll.ts';
import type { Watch } from '../graph/transition.ts';
import { type CloneInstance, type ClusterState, type Node, primitivesOf } from '../observe/cluster-state.ts';
import { servingSince } from '../observe/hot-standby.ts';
import { restartRequestOf } from '../observe/standby-revisions.ts';
import { verdictOn } from '../observe/verdicts.ts';
import { testReachability } from './instance-tests.ts';
import { isAvailable, mayRoll } from './rolls.ts';

/** A node that probes a service publishes a verdict, possibly a pending one, within a second. Records have whole seconds. */
const firstVerdictSeconds = 3;

/** A new instance is tested even if no restart follows it, so that waiting for an idle cluster includes its verdict. */
export function watchesIn(state: ClusterState, { rolls }: Constraints): readonly (Watch & Pick<Wait, 'until'>)[] {
  return state.roots.filter(mayRoll).flatMap((clone) => {
    const roll = rolls.get(clone);
    const waits = roll === undefined ? finalTests(state, clone) : roll.state.type === 'watching' ? [roll.state] : [];
    return waits.map(({ awaits, node, until }) => {
      const next = roll?.outdated[0].node ?? node;
      return { awaits, resource: clone.id, node: node.name, next: next.name, until };
    });
  });
}

function finalTests(state: ClusterState, clone: CloneInstance): readonly Wait[] {
  const isForced = primitivesOf(clone).some(({ definition }) => restartRequestOf(definition)?.isForced === true);
  if (isForced || !clone.isManaged || !clone.isHotStandby) return [];
  // A node whose clock is ahead must not keep the cluster busy.
  return clone.activeNodes
    .filter((node) => isAvailable(node) && servingSince(clone, node) < state.now + firstVerdictSeconds)
    .flatMap((node) => testReachability(state, clone, node) ?? firstVerdict(state, clone, node) ?? [])
    .filter((result) => 'awaits' in result);
}

/** A single instance has no peer whose verdict would show that the service is probed. */
function firstVerdict({ now }: ClusterState, clone: CloneInstance, node: Node): Wait | undefined {
  if (clone.activeNodes.length > 1 || verdictOn(clone, node) !== undefined) return undefined;
  const until = servingSince(clone, node) + firstVerdictSeconds;
  return now < until ? { awaits: 'client probes', node, until } : undefined;
}
