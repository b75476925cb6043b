/** The tests of a rolling restart, before it stops an instance and after it has started one. Each returns nothing once it has passed. */
import { failsClients, isCurrentCheck, parseRestartCheck, restartCheckPrefix } from '@systole/cib';
import type { Stall, Wait } from '../constraints/roll.ts';
import { type CloneInstance, type ClusterState, type Node, primitivesOf } from '../observe/cluster-state.ts';
import { servingSince } from '../observe/hot-standby.ts';
import { verdictAwaitedUntil, verdictOn } from '../observe/verdicts.ts';

/** A server may open its public socket a moment after another one. Without a health check, it counts as started before it has any. */
const bindSeconds = { checked: 8, unchecked: 30 };

/** The node's standby check must have passed since the change. A node that publishes no result is not tested. */
export function testFiles({ cib }: ClusterState, { id }: CloneInstance, node: Node): Stall | Wait | undefined {
  const check = parseRestartCheck(node.attributes.get(restartCheckPrefix + id));
  if (check === undefined) return undefined;
  if (!isCurrentCheck(check, cib.configuration)) return { awaits: 'standby check', node, until: Infinity };
  return check.failure === undefined ? undefined : { reason: 'standbyCheck', node, detail: check.failure };
}

/** Clients must be able to reach a serving instance, as far as its node can tell. */
export function testReachability({ now }: ClusterState, clone: CloneInstance, node: Node): Stall | Wait | undefined {
  const verdict = verdictOn(clone, node);
  if (!failsClients(verdict)) {
    const until = verdictAwaitedUntil(clone, node);
    return now < until ? { awaits: 'client probes', node, until } : undefined;
  }
  const isChecked = primitivesOf(clone).some(({ definition }) => definition.healthCheck !== undefined);
  const until = servingSince(clone, node) + bindSeconds[isChecked ? 'checked' : 'unchecked'];
  return now < until && until < Infinity
    ? { awaits: 'client probes', node, until }
    : { reason: 'unreachable', node, detail: verdict.cause };
}

/** The same words for the status and for every command. */
export function describeStall(resource: string, stall: Stall<Pick<Node, 'name'>>): string {
  const { name } = stall.node;
  if (stall.reason === 'failed') return `${resource} failed on ${name}`;
  return stall.reason === 'unreachable'
    ? `${resource} is unreachable on ${name}: ${stall.detail}`
    : `the standby check of ${resource} fails on ${name}, so it was not restarted there: ${stall.detail}`;
}
