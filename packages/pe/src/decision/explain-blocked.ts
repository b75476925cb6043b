/**
 * Lists the conditions that prevent actions on a resource regardless of placement: blocked, maintenance, no quorum,
 * failures.
 */
import { printable } from '@systole/kernel';
import type { Place } from '../placement/placement.ts';
import type { Node, PrimitiveInstance } from '../cluster-state/nodes-and-instances.ts';
import type { Decision } from './schedule.ts';

export function blockingConditions(
  decision: Decision,
  instance: PrimitiveInstance,
  place: Place | undefined,
): readonly string[] {
  const { clusterState } = decision;
  const { options } = clusterState;
  const held: string[] = [];
  if (instance.withheldFencing !== undefined) {
    for (const { node, reason } of instance.withheldFencing)
      held.push(`${instance.id} is blocked on ${node.name}, which is not fenced because ${reason}`);
  } else if (place?.isBlocked ?? instance.isBlocked) {
    held.push(
      `${instance.id} is blocked by a failure that has on-fail=block or requires fencing. Fix the cause, then clean up the resource`,
    );
  } else if (instance.isMaintenance) {
    held.push(
      options.isMaintenance ? 'the cluster is in maintenance mode' : `${instance.id} or its node is in maintenance`,
    );
  } else if (!(place?.isManaged ?? instance.isManaged)) {
    held.push(`${instance.id} is not managed (is-managed=false)`);
  }
  if (options.isFencingEnabled && !options.hasFencing) {
    held.push('fencing is enabled but no fence device is configured: no resource is started or stopped');
  }
  if (
    !clusterState.hasQuorum &&
    options.noQuorumPolicy !== 'ignore' &&
    (instance.needsQuorum || instance.needsFencing)
  ) {
    held.push(`there is no quorum, and no-quorum-policy is ${options.noQuorumPolicy}`);
  }
  for (const guest of unreachableGuests(decision, instance)) {
    const machine = guest.connection?.launcher?.id ?? guest.name;
    held.push(
      `it may be running on ${guest.name}, which has not been connected since the cluster started: it waits until ${machine} is managed by the cluster or is stopped`,
    );
  }
  for (const failed of clusterState.failedOperations) {
    if (failed.instance !== instance) continue;
    const { entry, node } = failed;
    held.push(
      `${entry.operation}${entry.intervalMs > 0 ? ` every ${entry.intervalMs / 1000}s` : ''} failed on ${node.name} with exit code ${entry.exitCode}${entry.record.exitReason === undefined || entry.record.exitReason === '' ? '' : `: ${printable(entry.record.exitReason)}`}`,
    );
  }
  return held;
}

/** The unreachable guest nodes on which the instance must be probed before it can start. */
function unreachableGuests({ planned: { plan } }: Decision, instance: PrimitiveInstance): readonly Node[] {
  const subject = plan.subjects[instance.index];
  if (subject?.assigned === undefined || instance.activeNodes.length > 0) return [];
  return plan
    .find(subject, 'monitor_0')
    .flatMap(({ node }) => (node?.isUnprobed === true && !plan.isOnline(node) ? [node] : []));
}
