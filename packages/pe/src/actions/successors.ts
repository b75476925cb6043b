/**
 * Orders a removed resource before its successor, the same service under another name. This happens when a loaded
 * configuration renames a primitive, or when a unique clone becomes anonymous. The successor starts only after the
 * removed resource has stopped everywhere, and is probed on a node only after the stop there. Otherwise an agent that
 * identifies its service by an IP address or mount point would mistake the old service for the new one.
 */
import { digestOf, resourceIdOf } from '@systole/cib';
import { OrderFlag } from '../graph/order-flags.ts';
import type { ActionPlan } from '../graph/action-plan.ts';
import { isPrimitive, primitive } from '../graph/subject.ts';
import { currentDigests } from '../cluster-state/digests.ts';
import type { Node } from '../cluster-state/nodes-and-instances.ts';
import { isSameAgent } from './changed-definition.ts';
import type { Subject } from '../graph/plan-elements.ts';
import { historyOn } from '../read-status/resource-history.ts';

export function orderSuccessors(plan: ActionPlan): void {
  const removed = plan.roots.filter(isLeaving);
  if (removed.length === 0) return;
  const successors = plan.subjects.filter((subject) => isPrimitive(subject) && isConfiguredAndInactive(subject));
  const digestOn = configuredDigests(plan);
  for (const before of removed) {
    const isSame = sameService(before, digestOn);
    for (const after of successors) {
      if (!isSame(after)) continue;
      const stop = { subject: before, key: 'stop_0' };
      const waits = OrderFlag.ordered | OrderFlag.unrunnableFirstBlocks;
      plan.order(stop, { subject: after, key: 'start_0' }, waits);
      plan.order(stop, { subject: after, key: 'monitor_0' }, waits | OrderFlag.ifOnSameNode);
    }
  }
}

/** Whether the resource has been removed from the configuration but is still active. */
export const isLeaving = (root: Subject): boolean =>
  isPrimitive(root) && root.of.isRemoved && root.of.activeNodes.length > 0 && !primitive(root).isFenceDevice;

const isConfiguredAndInactive = ({ of }: Subject): boolean => !of.isRemoved && of.activeNodes.length === 0;

/**
 * Returns a test for whether another resource is the same service, judging by its name or by the parameters that the
 * removed resource was started with.
 */
function sameService(
  removed: Subject,
  digestOn: (subject: Subject, node: Node) => string,
): (other: Subject) => boolean {
  const name = resourceIdOf(removed.of.configId);
  const { agent } = primitive(removed);
  // A node that the resource may have reached by migration can have no recorded digest.
  const node = removed.of.activeNodes.find((one) => startDigest(removed, one) !== undefined);
  const digest = node === undefined ? undefined : startDigest(removed, node);
  return (other) => {
    if (name === other.of.configId) return true;
    // An init script or systemd unit identifies one service. For OCF agents the parameters identify it, even if the
    // agent is replaced.
    if (agent.class !== 'ocf') return isSameAgent(agent, primitive(other).agent);
    return node !== undefined && digest !== undefined && digest !== noParameters && digest === digestOn(other, node);
  };
}

/** Returns a cached lookup of the digest that each resource would be started with. */
function configuredDigests(plan: ActionPlan): (subject: Subject, node: Node) => string {
  const digests = new Map<Subject, string>();
  return (subject, node) => {
    let digest = digests.get(subject);
    if (digest === undefined) {
      digest = currentDigests(plan.clusterState, primitive(subject), node, 'start', 0, undefined).all;
      digests.set(subject, digest);
    }
    return digest;
  };
}

/** Digest of an empty parameter list. An agent without parameters identifies its service by the resource name. */
const noParameters = digestOf({});

/**
 * Digest of the start parameters. Every operation except a reload runs with those parameters, including a failed stop.
 */
const startDigest = (subject: Subject, node: Node): string | undefined =>
  historyOn(primitive(subject), node)?.entries.findLast(
    ({ intervalMs, record }) => intervalMs === 0 && record.digest !== undefined,
  )?.record.digest;
