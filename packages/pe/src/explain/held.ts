/** Explains what keeps the cluster from acting on an instance, wherever it was placed. */
import type { OperationRecord } from '@systole/cib';
import { printable } from '@systole/kernel';
import { lacksFencing } from '../configuration/options.ts';
import { type ClusterState, type Node, type PrimitiveInstance, topOf } from '../observe/cluster-state.ts';
import type { Decision } from '../schedule.ts';
import type { NamedDecision } from './summarize.ts';

export function heldBecause(decision: NamedDecision, instance: PrimitiveInstance): readonly string[] {
  const { options, hasQuorum } = decision.clusterState;
  const name = decision.names.of(instance.id);
  const found = [...whyUnmanaged(decision.clusterState, instance, name)];
  if (instance.cannotStop)
    found.push(`${name} keeps running, because its service has refused to stop. Fix the cause, then clean it up`);
  if (decision.placement.frozen.has(instance))
    found.push(`${name} is blocked, because its ticket was revoked and loss-policy is freeze`);
  if (lacksFencing(options) && instance.recoveryClass !== 'stateless')
    found.push('fencing is enabled but no fence device is configured: only stateless resources are started or stopped');
  if (!hasQuorum && options.noQuorumPolicy !== 'ignore' && instance.requires !== 'nothing')
    found.push(`there is no quorum, and no-quorum-policy is ${options.noQuorumPolicy}`);
  const outdated = decision.constraints.rolls.get(topOf(instance, true))?.outdated ?? [];
  if (outdated.some(({ updates }) => updates.has(instance)) && decision.plan.outcomeOf(instance).stop === undefined)
    found.push(`${name} is outdated, and its clone is updated one node at a time; see systole status`);
  return [
    ...found,
    ...unknownGuest(decision, instance),
    ...instance.histories.flatMap(({ node, observation }) =>
      observation.failures.slice(-1).map(({ record }) => failureText(node, record)),
    ),
  ];
}

function whyUnmanaged({ options }: ClusterState, instance: PrimitiveInstance, name: string): readonly string[] {
  const { withheldFencing } = instance;
  if (withheldFencing.length > 0)
    return withheldFencing.map(
      ({ node, reason }) => `${name} is blocked on ${node.name}, which is not fenced because ${reason}`,
    );
  if (instance.isBlocked)
    return [
      `${name} is blocked by a failure that has on-fail=block or requires fencing. Fix the cause, then clean it up`,
    ];
  if (options.isMaintenance) return ['the cluster is in maintenance mode'];
  if (instance.isMaintenance) return [`${name} or its node is in maintenance`];
  return instance.isManaged ? [] : [`${name} is not managed (is-managed=false)`];
}

function unknownGuest({ plan }: Decision, instance: PrimitiveInstance): readonly string[] {
  const obstacle = plan.outcomeOf(instance).start?.obstacle;
  const launcher = obstacle?.type === 'unprobed' ? obstacle.node.connection?.launcher : undefined;
  if (obstacle?.type !== 'unprobed' || launcher === undefined) return [];
  return [
    `it may be running on ${obstacle.node.name}, which is not connected: it waits until ${launcher.id} is managed by the cluster or is stopped`,
  ];
}

function failureText(node: Node, { operation, intervalMs, exitCode, exitReason = '' }: OperationRecord): string {
  const name = intervalMs > 0 ? `${operation} every ${intervalMs / 1000}s` : operation;
  return `${name} failed on ${node.name} with exit code ${exitCode}${exitReason === '' ? '' : `: ${printable(exitReason)}`}`;
}
