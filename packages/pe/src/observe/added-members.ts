/** A member that was added to a hot standby's group must not disturb the instances that still run without it. */
import { type Draft, type History, isActiveRole, type PrimitiveInstance } from './cluster-state.ts';
import { stopped } from './history.ts';
import type { Knowledge } from './primitive-state.ts';
import { isProbe } from './records.ts';
import { runningRevision } from './standby-revisions.ts';

/**
 * A failed probe normally means that the resource may be running, and its recovery would restart the group on all nodes at
 * once. For a new member it is only a warning, until the node's instance stops for its turn.
 */
export function deferProbeFailures(members: readonly Knowledge[]): readonly Knowledge[] {
  return members.map((member) => {
    const { id } = member.observed.definition;
    const runsWithout = (history: History): boolean =>
      isActiveRole(history.observation.role) &&
      history.observation.failure === undefined &&
      runningRevision(history)?.members.includes(id) !== true;
    const deferred = member.histories.filter(
      ({ node, source, observation }) =>
        observation.failure !== undefined &&
        source.operations.every(isProbe) &&
        members.some(({ histories }) => histories.some((one) => one.node === node && runsWithout(one))),
    );
    if (deferred.length === 0) return member;
    const isKept = ([node]: readonly [unknown, unknown]): boolean => !deferred.some((one) => one.node === node);
    const asWarning = (history: History): History => {
      const { current } = history.observation;
      return { ...history, observation: { ...stopped, current, warnings: current } };
    };
    return {
      ...member,
      histories: member.histories.map((one) => (deferred.includes(one) ? asWarning(one) : one)),
      failCounts: new Map(member.failCounts.entries().filter(isKept)),
      backoffs: new Map(member.backoffs.entries().filter(isKept)),
    };
  });
}

/** A new member that is not installed must not stop the instances that still run without it. */
export function ignoreBansOfAdded(members: readonly Draft<PrimitiveInstance>[]): void {
  const occupied = new Set(members.flatMap(({ activeNodes }) => activeNodes));
  for (const one of members)
    if (one.copies.length === 0)
      one.bans = one.bans.filter(({ node }) => node === undefined || !occupied.has(node) || one.lastFailures.has(node));
}
