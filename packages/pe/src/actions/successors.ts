/**
 * A removed resource may live on under another name: a primitive that was renamed in a loaded text, a clone whose
 * instances were told apart and are all alike now. Its successor is started only when the removed one has stopped
 * everywhere, and looked for on a node only when it has stopped there: an agent that knows its service by an address or a
 * mount would find the removed one's, and take it for the new one's.
 */
import { digestOf } from '@systole/cib';
import { withoutNumber } from '../config/values.ts';
import { Means } from '../graph/link-meaning.ts';
import type { Plan } from '../graph/plan.ts';
import { isPrimitive, primitive } from '../graph/subject.ts';
import { currentDigests } from '../cluster-state/digests.ts';
import type { Node } from '../cluster-state/nodes-and-instances.ts';
import { isSameAgent } from './changed-definition.ts';
import type { Subject } from '../graph/plan-elements.ts';
import { historyOn } from '../read-status/resource-history.ts';

export function orderSuccessors(plan: Plan): void {
  const removed = plan.roots.filter(isLeaving);
  if (removed.length === 0) return;
  const successors = plan.subjects.filter((subject) => isPrimitive(subject) && isStartedAnew(subject));
  const digestOn = configuredDigests(plan);
  for (const before of removed) {
    const isSame = sameService(before, digestOn);
    for (const after of successors) {
      if (!isSame(after)) continue;
      const stop = { subject: before, key: 'stop_0' };
      const waits = Means.ordered | Means.unrunnableFirstBlocks;
      plan.order(stop, { subject: after, key: 'start_0' }, waits);
      plan.order(stop, { subject: after, key: 'monitor_0' }, waits | Means.ifOnSameNode);
    }
  }
}

/** Removed, and running still. */
export const isLeaving = (root: Subject): boolean =>
  isPrimitive(root) && root.of.isRemoved && root.of.activeNodes.length > 0 && !primitive(root).isFenceDevice;

const isStartedAnew = ({ of }: Subject): boolean => !of.isRemoved && of.activeNodes.length === 0;

/** Whether another resource is the same service: by its name, or by what the removed one was started with. */
function sameService(
  removed: Subject,
  digestOn: (subject: Subject, node: Node) => string,
): (other: Subject) => boolean {
  const name = withoutNumber(removed.of.configId);
  const { agent } = primitive(removed);
  // Where it may have arrived by a migration nothing is recorded (simulator, with migrations, seed 293).
  const node = removed.of.activeNodes.find((one) => startDigest(removed, one) !== undefined);
  const digest = node === undefined ? undefined : startDigest(removed, node);
  return (other) => {
    if (name === other.of.configId) return true;
    // One script or unit is one service. Of other agents the parameters say which, also to one that replaces another.
    if (agent.class !== 'ocf') return isSameAgent(agent, primitive(other).agent);
    return node !== undefined && digest !== undefined && digest !== noParameters && digest === digestOn(other, node);
  };
}

/** What each would be started with, worked out once. */
function configuredDigests(plan: Plan): (subject: Subject, node: Node) => string {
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

/** Agents without parameters know their services by name. */
const noParameters = digestOf({});

/** Everything but a reload is run with what the resource was started with, also a stop that has failed. */
const startDigest = (subject: Subject, node: Node): string | undefined =>
  historyOn(primitive(subject), node)?.entries.findLast(
    ({ intervalMs, record }) => intervalMs === 0 && record.digest !== undefined,
  )?.record.digest;
