/** How `systole node reboot` takes the turn: for a new reboot, or to resume one that has failed. */
import { type Cib, type Procedure, type TurnClaim, withProcedure } from '@systole/cib';
import { type ClusterFacts, firstOf, obstaclesTo } from '../obstacles.ts';
import { beginStandby, withData } from '../record.ts';
import { downIn, lostServices, stateOf } from '../services.ts';
import { dataOf, inPhase } from './phases.ts';
import { lastReplicaProblem, redundancyOn } from './redundancy.ts';

export interface RebootRequest extends Pick<TurnClaim, 'runId' | 'node' | 'user' | 'command'> {
  readonly timeoutMs: number;
  readonly bootId: string;
  readonly client: string;
  /** Accept that resources stop, or that standby checks fail. */
  readonly isForced: boolean;
  readonly hasUpdate: boolean;
  /** Whether there is something to install or restart. Undefined if only the operator knows. */
  readonly isNeeded?: boolean | undefined;
  /** A timer has started the command, so the other nodes are starting theirs. */
  readonly isScheduled?: boolean;
}

/** Why the node cannot be drained now. */
export function obstacleTo(
  { node, isForced }: Pick<RebootRequest, 'node' | 'isForced'>,
  facts: ClusterFacts,
): string | undefined {
  const obstacles = obstaclesTo(node, facts);
  const absolute = firstOf(obstacles, 'busy', 'maintenance', 'unmanaged', 'quorum');
  if (absolute !== undefined || isForced) return absolute;
  return (
    firstOf(obstacles, 'soleCopy', 'resync', 'placement', 'standbyCheck', 'job') ??
    lastReplicaProblem(node, stateOf(facts.cib, facts.present))
  );
}

/** Resumes a failed reboot with its checks, if nothing is left to install or restart. Undefined if it has to start over. */
export function resumeReboot(request: RebootRequest, cib: Cib, now: number): Cib | undefined {
  const { procedure } = cib.status;
  if (procedure?.command !== request.command) return undefined;
  const { phase, bootId } = dataOf(procedure);
  const hasRestarted =
    phase === 'checking' || phase === 'syncing' || (phase === 'rebooting' && bootId !== request.bootId);
  if (request.isNeeded ?? !hasRestarted) return undefined;
  return withProcedure(cib, inPhase(withRequest(procedure, request), 'checking', now));
}

/** Takes the turn and puts the node in standby. The turn must be free, or held by a failed reboot of the same node. */
export function startReboot(request: RebootRequest, { cib, present, loss = [] }: ClusterFacts): Cib {
  const { runId, node, user, command } = request;
  const state = stateOf(cib, present);
  const { procedure: earlier } = cib.status;
  // The state before the node was drained remains the one to restore.
  const isStillDrained = earlier?.restoresOnline === true && state.nodeByName.get(node)?.isStandby === true;
  const lost = isStillDrained ? lostServices(earlier, state) : [];
  const mayStop = loss.flatMap(({ kind, resources = [] }) => (kind === 'placement' ? resources : []));
  const procedure: Procedure = {
    runId,
    kind: 'reboot',
    node,
    holder: node,
    user,
    command,
    startedAt: Math.floor(present.now / 1000),
    step: '',
    ...(isStillDrained ? { restoresOnline: true } : {}),
    data: {
      down: [...downIn(state).filter((name) => !lost.includes(name)), ...mayStop].join(' '),
      redundancy: isStillDrained ? dataOf(earlier).redundancy : redundancyOn(node, state),
    },
  };
  return beginStandby(cib, inPhase(withRequest(procedure, request), 'draining', present.now));
}

const withRequest = (
  procedure: Procedure,
  { runId, timeoutMs, bootId, client, isForced, hasUpdate }: RebootRequest,
): Procedure =>
  withData(
    { ...procedure, runId },
    {
      timeout: String(timeoutMs),
      bootId,
      client,
      isForced: isForced ? 'true' : undefined,
      hasUpdate: hasUpdate ? undefined : 'false',
    },
  );
