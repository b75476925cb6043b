/** What a planned switchover waits for. Its target catches up while the primary still serves, so that writes pause only briefly. */
import type { ResourceRow, StatusReport } from '@systole/api';
import { describeLag } from '@systole/api/resource-rows';
import { isSwitchoverTarget, type Replication } from '@systole/cib';
import { isKnownToRun, serviceNameOf } from '@systole/pe/services';
import { type Replica, replicaTitle, resynchronizingOn, soleCopiesOn, successorsOf } from './replicas.ts';

/** Enough for a replica that has just returned, but not for a full copy. */
export const catchUpTimeoutMs = 60_000;
/** Writes pause until the target has applied its backlog. This is the smallest one that the agents report, in seconds. */
const backlogMinS = 2;

/** Whether a replica is not ready for a switchover, and should become so without an operator. */
export function isGettingReady(replication: Replication): boolean {
  const { state, isPromotable, isUnreachable, lagSeconds = 0 } = replication;
  if (isUnreachable === true) return false;
  if (state !== 'in-sync') return state === 'catching-up';
  return isPromotable !== undefined && (!isPromotable || lagSeconds >= backlogMinS);
}

/** A standby that the cluster could choose, although it is not ready, to take over from a primary on these nodes. */
export const laggingSuccessor = (rows: readonly ResourceRow[], nodes: readonly string[]): Replica | undefined =>
  successorsOf(rows, nodes).find(
    ({ replication }) =>
      (replication.isLastResort === true || replication.isPromotable === true) && isGettingReady(replication),
  );

/** Such as `the replica of db on n2 is 4 s behind`. */
export function describeWait(replica: Replica): string {
  const { resource, service = resource, node, replication } = replica;
  const lag = describeLag(replication);
  if (isSwitchoverTarget(replication)) return `the replica of ${service} on ${node} is ${lag}`;
  const detail = replication.state === 'in-sync' ? replication.cause : lag;
  return `${replicaTitle(replica)}${detail === undefined ? '' : ` (${detail})`}`;
}

/** Why a primary on these nodes should stay there a little longer: the replica that has to take over is starting or catching up. */
export function awaitedReplica(
  { status, isIdle }: { readonly status: Pick<StatusReport, 'resources' | 'nodes'>; readonly isIdle: boolean },
  nodes: readonly string[],
  only?: readonly string[],
  acceptsBacklog = false,
): string | undefined {
  const resources = status.resources.filter((row) => only?.includes(serviceNameOf(row)) ?? true);
  const needed = [
    ...soleCopiesOn(resources, nodes).flatMap(({ replicas }) => replicas),
    ...resynchronizingOn(resources, nodes),
  ];
  const behind = needed.find(({ replication }) => isGettingReady(replication)) ?? laggingSuccessor(resources, nodes);
  if (behind !== undefined && !(acceptsBacklog && isSwitchoverTarget(behind.replication))) return describeWait(behind);
  // A stopped instance has no row, and only a busy cluster may be about to start it.
  const hasTarget = status.nodes.some(
    ({ name, state, standby }) => state === 'online' && standby !== true && !nodes.includes(name),
  );
  if (isIdle || !hasTarget) return undefined;
  const isLeaving = (row: ResourceRow): boolean => row.nodes.some((node) => nodes.includes(node));
  const isAlone = (name: string): boolean =>
    resources.every((row) => serviceNameOf(row) !== name || isLeaving(row) || !isKnownToRun(row));
  const alone = resources
    .filter((row) => row.role === 'Promoted' && isLeaving(row))
    .find((row) => isAlone(serviceNameOf(row)));
  return alone && `no replica of ${alone.partOf?.service ?? serviceNameOf(alone)} has started that could take over`;
}
