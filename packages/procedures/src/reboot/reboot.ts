/**
 * The daemon's part of `systole node reboot`. Each function returns the CIB to commit. The node's own daemon advances the phases, so
 * the procedure survives its client and the reboot. The DC only enforces the timeout.
 *
 * A node never stays out of service just because it has the turn: it returns when a service needs it, and after a failure as soon as
 * its checks pass.
 */
import type { StandbyProblem } from '@systole/api';
import { type Cib, commandFor, configuredNames, type Procedure, withProcedure } from '@systole/cib';
import { formatDuration } from '@systole/kernel';
import type { ClusterState } from '@systole/pe';
import { type ClusterFacts, firstOf, isOnlyWarning, obstaclesTo } from '../obstacles.ts';
import type { Predicting } from '../prediction.ts';
import { beginStandby, endStandby, failProcedure, mayEndStandby, released, withData } from '../record.ts';
import {
  failedTakeovers,
  lastingOutage,
  lostServices,
  rescueServices,
  stateOf,
  wasDown,
  wouldRecover,
} from '../services.ts';
import { dataOf, inPhase, phaseOf, postponement, type RebootPhase } from './phases.ts';
import { isServing, missingRedundancy, replicaMonitorMs, withoutReplica } from './redundancy.ts';
import { obstacleTo } from './start.ts';

/** Only the node's own daemon has these. */
export interface MachineFacts {
  readonly bootId: string;
  readonly isClientAlive: boolean;
  /** From a fresh run of this node's standby checks. Undefined while that is unknown. */
  readonly problems?: readonly StandbyProblem[] | undefined;
}

interface Reboot extends ClusterFacts {
  readonly procedure: Procedure;
  readonly state: ClusterState;
  readonly machine: MachineFacts;
}

/** Something that a check needs, such as a mount, may become ready shortly after the boot. */
const checkGraceMs = 15_000;
/** Long enough for the commands that are waiting to see the last phase. */
const syncMinMs = 2000;
const syncMaxMs = 60_000;

/** Which of the expensive facts `advanceReboot` needs: the analysis of the node's absence, or its own standby checks. */
export function factsNeeded(
  { cib, present, isIdle }: ClusterFacts,
  procedure: Procedure,
): 'absence' | 'checks' | undefined {
  const { phase, postponedFor, redundancy } = dataOf(procedure);
  if (procedure.failure !== undefined) return mayEndStandby(procedure) ? 'checks' : undefined;
  if (phase === 'updating') {
    const state = stateOf(cib, present);
    const isMissed = lostServices(procedure, state).length + withoutReplica(redundancy, state).length > 0;
    return isMissed && mayEndStandby(procedure) ? 'checks' : undefined;
  }
  if (!isIdle) return undefined;
  if (phase === 'updated' || postponedFor !== undefined) return 'absence';
  return phase === 'draining' || phase === 'checking' ? 'checks' : undefined;
}

/** The next change, if any. The node's daemon calls it with `machine`, and the DC without. */
export function* advanceReboot(facts: ClusterFacts, machine?: MachineFacts): Predicting<Cib | undefined> {
  const { cib, present } = facts;
  const { procedure } = cib.status;
  if (procedure === undefined || phaseOf(procedure) === undefined) return undefined;
  const next =
    machine && (yield* ownStep({ ...facts, procedure, state: stateOf(cib, present), machine: blockingOnly(machine) }));
  const isOverdue = procedure.failure === undefined && present.now > (procedure.deadline ?? Infinity) * 1000;
  return next ?? (isOverdue ? failProcedure(cib, procedure, describeTimeout(facts, procedure)) : undefined);
}

const blockingOnly = (machine: MachineFacts): MachineFacts => ({
  ...machine,
  problems: machine.problems?.filter((problem) => !isOnlyWarning(problem)),
});

function describeTimeout({ cib, present }: ClusterFacts, procedure: Procedure): string {
  const { phase, timeout, redundancy } = dataOf(procedure);
  const limit = formatDuration(Number(timeout));
  if (phase === 'rebooting') return `${procedure.node} did not return within ${limit}`;
  const cause = phase === 'syncing' ? missingRedundancy(redundancy, stateOf(cib, present)) : postponement(procedure);
  return `timed out after ${limit}${cause === undefined ? '' : `: ${cause}`}`;
}

function* ownStep(reboot: Reboot): Predicting<Cib | undefined> {
  const { cib, isIdle, procedure, state, machine } = reboot;
  const { node, failure } = procedure;
  const { phase, bootId } = dataOf(procedure);
  if (state.nodeByName.get(node)?.isOnline !== true) return undefined;
  if (failure !== undefined) return (yield* serveIfNeeded(reboot)) ?? (yield* returnAfterFailure(reboot));
  const hasBooted = machine.bootId !== bootId;
  if (phase === 'rebooting') return hasBooted ? enter(reboot, 'checking') : undefined;
  if (phase !== 'checking' && phase !== 'syncing' && (hasBooted || !machine.isClientAlive))
    return failProcedure(cib, procedure, hasBooted ? `${node} rebooted unexpectedly` : 'the command was killed');
  if (phase === 'restarting') return undefined;
  const served = yield* serveIfNeeded(reboot);
  if (served !== undefined || !isIdle || phase === 'updating') return served;
  if (phase === 'checking') return afterChecks(reboot);
  return phase === 'syncing' ? afterSync(reboot) : afterDrain(reboot);
}

const enter = (
  { cib, present, procedure }: Reboot,
  phase: RebootPhase,
  data: Readonly<Record<string, string>> = {},
): Cib => withProcedure(cib, inPhase(withData(procedure, data), phase, present.now));

/** Ends the standby if a service needs the node. That postpones the reboot, or stops it if the drain itself caused the outage. */
function* serveIfNeeded(reboot: Reboot): Predicting<Cib | undefined> {
  const { cib, isIdle, procedure, state, machine } = reboot;
  if (!mayEndStandby(procedure)) return undefined;
  const { phase, redundancy, isDrainedAgain } = dataOf(procedure);
  const lost = yield* lastingOutage(reboot, procedure, state);
  const needing = [
    ...(lost.length > 0 && (yield* wouldRecover(reboot, procedure, lost)) ? lost : []),
    ...(isIdle ? withoutReplica(redundancy, state) : []),
  ];
  const isUpdating = phase === 'updating' && procedure.failure === undefined;
  if (needing.length === 0)
    return isUpdating && lost.length > 0 ? undefined : yield* rescueServices(reboot, procedure, state);
  const isDraining = phase === 'draining' || (phase === 'updated' && isDrainedAgain !== undefined);
  const isNodeLoss = state.nodes.some(({ isOnline }) => !isOnline) && failedTakeovers(procedure, state).length === 0;
  // Draining again would repeat the outage. After a node loss, it is worth one more attempt.
  if (isDraining && lost.length > 0 && (!isNodeLoss || isDrainedAgain !== undefined))
    return yield* rescueServices(reboot, procedure, state);
  // Half-installed software is about to work again, but a failed start would ban it. At other times, trying costs nothing.
  const passesChecks = machine.problems?.every(
    ({ kind, primitives }) => kind !== 'command' || !primitives.some((name) => needing.includes(name)),
  );
  if (isUpdating && passesChecks !== true) return undefined;
  const postponedFor = phase === 'checking' ? undefined : [...new Set(needing)].join(' ');
  return endStandby(cib, withData(procedure, { postponedFor, outageSince: undefined, leaving: undefined }));
}

/** The rollout stays stopped, so that a bad update reaches no other node. */
function* returnAfterFailure({ cib, present, procedure, machine }: Reboot): Predicting<Cib | undefined> {
  const { problems, bootId, isClientAlive } = machine;
  // An update that has timed out may still be running.
  const isBusy = isClientAlive && bootId === dataOf(procedure).bootId;
  if (!mayEndStandby(procedure) || isBusy || problems?.every(({ kind }) => kind !== 'command') !== true)
    return undefined;
  const online = endStandby(cib, withData(procedure, { leaving: undefined }));
  if (problems.length === 0) return online;
  // If files differ, either node may have the right ones. So this one may be a standby, but must not take services back.
  const settled = yield { query: { type: 'settle' }, cib: online, present };
  return settled === undefined || isServing(procedure.node, stateOf(settled, present)) ? undefined : online;
}

/** The node must be empty and every service up, both before the update and before the node goes down. */
function afterDrain(reboot: Reboot): Cib | undefined {
  const { cib, procedure, state, machine } = reboot;
  const { node } = procedure;
  const { phase, restart, postponedFor, redundancy, isForced } = dataOf(procedure);
  const isAllUp = lostServices(procedure, state).length === 0;
  if (postponedFor !== undefined) {
    const obstacle =
      obstacleTo({ node, isForced: isForced !== undefined }, reboot) ?? missingRedundancy(redundancy, state);
    if (!isAllUp || obstacle !== undefined) return undefined;
    return beginStandby(cib, withData(procedure, { postponedFor: undefined, isDrainedAgain: 'true' }));
  }
  const own = state.nodeByName.get(node);
  if (own?.isStandby !== true) return endStandby(cib, { ...procedure, failure: `${node} was taken out of standby` });
  if (!isAllUp || own.running.some(({ isFenceDevice }) => !isFenceDevice)) return undefined;
  if (phase === 'draining') {
    const { problems } = machine;
    if (problems === undefined) return undefined;
    const resourcesWith = (kind: StandbyProblem['kind']): string =>
      problems.flatMap((problem) => (problem.kind === kind ? [problem.resource] : [])).join(' ');
    return enter(reboot, 'updating', { drifted: resourcesWith('files'), uncompared: resourcesWith('unreadable') });
  }
  // Another node may have failed during the update.
  if (firstOf(obstaclesTo(node, reboot), 'busy', 'quorum') !== undefined) return undefined;
  return enter(reboot, restart === 'daemon' ? 'restarting' : 'rebooting');
}

function afterChecks({ cib, present: { now }, procedure, machine: { problems } }: Reboot): Cib | undefined {
  if (problems === undefined) return undefined;
  const { isForced, since, drifted = '', uncompared = '' } = dataOf(procedure);
  const problem = problems.find(({ kind, resource, isShared }) => {
    if (kind === 'unreadable') return !uncompared.split(' ').includes(resource);
    // Files that match those of another node were accepted earlier in the rollout.
    return kind !== 'files' || (isShared !== true && !drifted.split(' ').includes(resource));
  });
  if (problem === undefined || isForced !== undefined) return endStandby(cib, inPhase(procedure, 'syncing', now));
  if (since === undefined) return withProcedure(cib, withData(procedure, { since: String(now) }));
  return now - Number(since) < checkGraceMs ? undefined : failProcedure(cib, procedure, problem.text);
}

function afterSync({ cib, present: { now }, procedure, state }: Reboot): Cib | undefined {
  const { node, startedAt } = procedure;
  const { redundancy, since } = dataOf(procedure);
  const failures = [...(state.nodeByName.get(node)?.failures ?? [])].filter(([name]) => !wasDown(procedure, name));
  const [failed] = failures.find(([, all]) => all.some((one) => one.count > 0 && one.lastFailure >= startedAt)) ?? [];
  const names = configuredNames(cib.configuration);
  if (failed !== undefined)
    return failProcedure(
      cib,
      procedure,
      `${names.of(failed)} failed on ${node}; repair it, then run: ${commandFor(names, 'cleanup', failed)}`,
    );
  const isRestored = missingRedundancy(redundancy, state) === undefined;
  if (isRestored === (since === undefined))
    return withProcedure(cib, withData(procedure, { since: isRestored ? String(now) : undefined }));
  // A promotion score may date from before the reboot, until every monitor has run again.
  const waitMs = syncMinMs + Math.min(syncMaxMs, replicaMonitorMs(node, state));
  return isRestored && now - Number(since) >= waitMs
    ? released(cib, procedure, { result: 'succeeded', now })
    : undefined;
}
