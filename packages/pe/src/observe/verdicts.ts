/** Reads the verdict that a node has published on whether clients can reach its instance of a hot standby. */
import { isPendingVerdict, nodeFacts, type ReachabilityVerdict, readFact, verdictWaitMs } from '@systole/cib';
import type { CloneInstance, ClusterState, Node } from './cluster-state.ts';
import { historiesOn, isHotStandby, servingSince } from './hot-standby.ts';
import { originOf } from './standby-revisions.ts';

/** Undefined unless it is about the instance that is running now. */
export function verdictOn(clone: CloneInstance, node: Node): ReachabilityVerdict | undefined {
  const verdict = readFact(node.attributes, nodeFacts.reachability, clone.id);
  if (verdict === undefined) return undefined;
  const calls = historiesOn(clone, node).map((history) => (history && originOf(history)?.callId) ?? Infinity);
  return verdict.callId >= Math.max(...calls) ? verdict : undefined;
}

/**
 * Until when the first verdict on a serving instance is awaited, or 0 if it is not. None comes if the service is not probed, which
 * shows in that no instance has one.
 */
export function verdictAwaitedUntil(clone: CloneInstance, node: Node): number {
  const isProbed = clone.activeNodes.some(({ attributes }) => attributes.has(nodeFacts.reachability.name + clone.id));
  if (!isProbed || node.kind !== 'member') return 0;
  const [verdict, since] = [verdictOn(clone, node), servingSince(clone, node)];
  const isPending = verdict === undefined || isPendingVerdict(verdict);
  return isPending && since < Infinity ? since + verdictWaitMs(verdict) / 1000 : 0;
}

export const verdictTimeouts = ({ instances }: Pick<ClusterState, 'instances'>): readonly number[] =>
  instances.filter(isHotStandby).flatMap((clone) => clone.activeNodes.map((node) => verdictAwaitedUntil(clone, node)));
