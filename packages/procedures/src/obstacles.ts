/** Why a node should not be taken out of service now. Each command decides by the code whether to wait, refuse or warn. */
import type { LossProblem, StandbyProblem } from '@systole/api';
import { clusterOption, configuredNames, describeCurrentRun, describeProcedure, type Procedure } from '@systole/cib';
import { withPartNames } from '@systole/diagnostics/findings/part-names';
import { replicaTitle, resynchronizingOn, soleCopiesOn } from '@systole/diagnostics/findings/replicas';
import { describeWait, laggingSuccessor } from '@systole/diagnostics/findings/switchover';
import { type ClusterState, observedRows } from '@systole/pe';
import { runsOn } from './job-runs.ts';
import { describeOutage, lostServices, type Snapshot, stateOf } from './services.ts';

export type ObstacleCode =
  /** Another procedure has the turn and is making progress, or has failed or stalled. */
  | 'turn'
  | 'stuck'
  /** The effect on placement and fencing cannot be predicted now. */
  | 'busy'
  /** The other nodes are not known to keep quorum. */
  | 'quorum'
  /** They would depend on a witness that has just failed a test. */
  | 'witness'
  /** A service has been down since the node's procedure began. */
  | 'outage'
  | 'secondCopy'
  | 'maintenance'
  | 'unmanaged'
  | 'offline'
  /** The node has a service's current data, and the other nodes only replicas that cannot take over. */
  | 'soleCopy'
  /** A standby that could take over has a backlog, and writes would pause until it has applied that. */
  | 'backlog'
  /** The node's copy of a volume is being resynchronized. */
  | 'resync'
  /** A job is running on the node. */
  | 'job'
  | 'placement'
  | 'fencing'
  | 'standbyCheck';

export interface Obstacle {
  readonly code: ObstacleCode;
  readonly text: string;
}

/** An optional fact is undefined while it is unknown. */
export interface ClusterFacts extends Snapshot {
  /** What the absence of the node would cause. The analysis needs an idle cluster. */
  readonly loss?: readonly LossProblem[] | undefined;
  /** The daemon's count of the votes, which does not. */
  readonly isNeededForQuorum?: boolean | undefined;
  /** From a fresh check of the nodes that would take over. */
  readonly standbyProblems?: readonly StandbyProblem[] | undefined;
}

/** `now` is Unix time in milliseconds. */
export function turnObstacle(holder: Procedure, now: number): Obstacle {
  const { command, step, deadline = Infinity, failure } = holder;
  const name = describeProcedure(holder);
  if (failure === undefined && now <= deadline * 1000) return { code: 'turn', text: `${name} is ${step}` };
  const state = failure === undefined ? `stalled while ${step}` : `failed: ${failure}`;
  const advice = `Resume it on ${holder.holder} with "systole ${command}", or run "systole cluster cancel"`;
  return { code: 'stuck', text: `${name} ${state}. ${advice}` };
}

/** Everything except the turn, the most fundamental first. */
export function obstaclesTo(node: string, facts: ClusterFacts): readonly Obstacle[] {
  const { cib, present, isIdle, loss, isNeededForQuorum, standbyProblems = [] } = facts;
  const state = stateOf(cib, present);
  const others = state.nodes.filter(({ kind, name }) => kind === 'member' && name !== node);
  const offline = others.filter(({ isOnline }) => !isOnline).map(({ name }) => name);
  const absence = `${offline.join(', ')} ${offline.length === 1 ? 'is' : 'are'} offline`;
  const cause = offline.length === 0 ? '' : `, because ${absence}`;
  const { procedure } = cib.status;
  const rows = withPartNames(observedRows(state), cib.configuration);
  const lost = procedure?.node === node ? lostServices(procedure, state) : [];
  const lagging = laggingSuccessor(rows, [node]);
  return [
    ...when(!isIdle || loss === undefined, 'busy', 'the cluster is busy, has no quorum, or has an unclean node'),
    ...immovable(node, state, offline.length < others.length),
    ...soleCopiesOn(rows, [node]).map(({ text }): Obstacle => ({ code: 'soleCopy', text })),
    ...(lagging === undefined ? [] : when(true, 'backlog', describeWait(lagging))),
    ...resynchronizingOn(rows, [node]).map((copy): Obstacle => ({ code: 'resync', text: replicaTitle(copy) })),
    ...runsOn(cib, node).map((run): Obstacle => ({ code: 'job', text: `${describeCurrentRun(run)} is in progress` })),
    // A service that is bound to its local data is a problem of placement. The kind `data` is for what a service writes besides.
    ...(loss ?? []).flatMap(({ kind, text, fix, isFailureOnly }) =>
      kind === 'data' ? [] : when(isFailureOnly !== true, kind, `without ${node}, ${text}; ${fix}`),
    ),
    ...when(isNeededForQuorum === true, 'quorum', `without ${node}, the cluster would lose quorum${cause}`),
    ...when((isNeededForQuorum ?? loss) === undefined, 'quorum', `without ${node}, the cluster may lose quorum`),
    ...when(lost.length > 0, 'outage', describeOutage(lost, cib)),
    ...when(offline.length > 0, 'offline', absence),
    ...standbyProblems.flatMap((one) =>
      when(one.kind !== 'unreadable' && !isOnlyWarning(one), 'standbyCheck', one.text),
    ),
  ];
}

/** Neither a file that nobody has listed, nor a check that fails beside a running instance, stops a rolling operation. */
export const isOnlyWarning = ({ kind, isUnlisted }: StandbyProblem): boolean =>
  kind === 'restart' || isUnlisted === true;

/** The text of the first obstacle that has one of these codes. */
export const firstOf = (obstacles: readonly Obstacle[], ...codes: readonly ObstacleCode[]): string | undefined =>
  obstacles.find(({ code }) => codes.includes(code))?.text;

const when = (isPresent: boolean, code: ObstacleCode, text: string): readonly Obstacle[] =>
  isPresent ? [{ code, text }] : [];

/** Why resources would stay on the node. */
function immovable(node: string, state: ClusterState, hasPeers: boolean): readonly Obstacle[] {
  const { configuration } = state.cib;
  const { running = [], isMaintenance = false } = state.nodeByName.get(node) ?? {};
  const held = running.filter(({ isManaged, isBlocked, isFenceDevice }) => (!isManaged || isBlocked) && !isFenceDevice);
  const names = configuredNames(configuration)
    .all(held.map(({ configId }) => configId))
    .join(', ');
  const isAllInMaintenance = clusterOption(configuration, 'maintenance-mode');
  // Without fencing, the policy engine ignores what an offline node has left running in its own maintenance.
  const isForgotten = isMaintenance && !isAllInMaintenance && !clusterOption(configuration, 'fencing-enabled');
  return [
    ...when(
      isForgotten && held.length > 0 && hasPeers,
      'secondCopy',
      `${node} is in maintenance and fencing is disabled, so another node would start a second copy of ${names}; put the whole cluster in maintenance first: systole maintenance on`,
    ),
    ...when(isMaintenance || isAllInMaintenance, 'maintenance', `${node} is in maintenance mode`),
    ...when(
      held.length > 0,
      'unmanaged',
      `cannot move ${names} off ${node}: end the maintenance, and manage or clean up these resources first`,
    ),
  ];
}
