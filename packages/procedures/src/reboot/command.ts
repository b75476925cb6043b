/** The command's part of `systole node reboot`: it takes the turn, runs the update, and takes its machine or daemon down. */
import { type Cib, configuredNames, diff, type Procedure } from '@systole/cib';
import { SystoleError } from '@systole/kernel';
import { call, type Observation, type Restart, type Steps } from '../host.ts';
import { type ClusterFacts, firstOf, obstaclesTo } from '../obstacles.ts';
import { failProcedure } from '../record.ts';
import type { Run } from '../run.ts';
import { factsOf, testWitness } from '../take-out.ts';
import { finishPhase, phaseOf, postponement } from './phases.ts';
import { obstacleTo, type RebootRequest } from './start.ts';
import { TurnWaiter } from './turn-waiter.ts';

const pollMs = 500;
/** The analysis runs the standby checks on all nodes. */
const analysisPollMs = 2000;

/** Returns when the machine has begun to reboot, or the turn has been released. */
export function* rebootNode(run: Run, request: RebootRequest): Steps<'rebooting' | 'finished'> {
  yield* takeTurn(request);
  let before: Observation | undefined;
  let seen: Procedure | undefined;
  let done: { readonly step: string; readonly outcome: Outcome } | undefined;
  for (; ; yield* call('sleep', pollMs)) {
    const now = yield* observe(request);
    run.recordKills(request.node, (before ??= now), now);
    const { cib, wall } = now;
    const { procedure } = cib.status;
    if (procedure?.runId !== request.runId) {
      if (phaseOf(seen) === 'syncing') return 'finished';
      throw new SystoleError('conflict', `the reboot of ${request.node} was cancelled`);
    }
    const { step, failure } = (seen = procedure);
    if (failure !== undefined) {
      const advice =
        'The other nodes will not be rebooted. To resume, repeat this command; to cancel, run: systole cluster cancel';
      throw new SystoleError('failed', `the reboot of ${request.node} failed while ${step}: ${failure}. ${advice}`);
    }
    const postponed = postponement(procedure);
    yield* call('progress', `${request.node}: ${step}${postponed === undefined ? '' : ` (postponed: ${postponed})`}`);
    if (done?.step !== step) {
      done = { step, outcome: yield* perform(run, request, procedure) };
      if (phaseOf(procedure) === 'rebooting' && done.outcome === undefined) return 'rebooting';
    } else if (done.outcome !== undefined) {
      const { outcome } = done;
      const next =
        'failure' in outcome
          ? failProcedure(cib, procedure, outcome.failure)
          : finishPhase(cib, procedure, outcome.restart, wall);
      yield* tryCommit(request, cib, next);
    }
  }
}

interface RebootPlan {
  /** Why the reboot could not start now. */
  readonly obstacle: string | undefined;
  /** Only the checks of a failed reboot are left. */
  readonly isResumed: boolean;
}

/** For a dry run. */
export function* planReboot(request: RebootRequest): Steps<RebootPlan> {
  const facts = yield* analyze(request.node, () => true);
  const decision = new TurnWaiter(request, facts.present.now).decide(facts);
  const isBehind = facts.cib.status.procedure !== undefined && decision.type !== 'commit';
  yield* warnOfRisks(request, facts);
  return {
    obstacle: isBehind ? decision.reason : obstacleTo(request, facts),
    isResumed: decision.type === 'commit' && phaseOf(decision.cib.status.procedure) === 'checking',
  };
}

function* takeTurn(request: RebootRequest): Steps {
  const { node, runId } = request;
  const waiter = new TurnWaiter(request, (yield* observe(request)).wall);
  for (;;) {
    const facts = yield* patiently(request, () => analyze(node, (cib) => waiter.needsAnalysis(cib)));
    // The reply to an earlier attempt may have been lost.
    if (facts.cib.status.procedure?.runId === runId) return;
    if (yield* call('isAbandoned'))
      throw new SystoleError(
        'refused',
        `${node} was not changed: the command ended while it was waiting for another operation`,
      );
    const decision = waiter.decide(facts);
    if (decision.type === 'giveUp')
      throw new SystoleError(decision.code, `${node} was not changed: ${decision.reason}`);
    if (decision.type === 'wait') yield* call('progress', `waiting: ${decision.reason}`);
    else if (yield* tryCommit(request, facts.cib, decision.cib)) return yield* warnOfRisks(request, facts);
    yield* call('sleep', decision.type === 'wait' && facts.loss !== undefined ? analysisPollMs : pollMs);
  }
}

function* analyze(node: string, isNeeded: (cib: Cib) => boolean): Steps<ClusterFacts> {
  const facts = factsOf(yield* call('observe'));
  if (!facts.isIdle || !isNeeded(facts.cib)) return facts;
  const standbyProblems = yield* call('checkStandbys', node);
  const loss = yield* call('assess', node);
  // The checks take a while, and the decision must not rest on a replica that has broken since.
  const current = factsOf(yield* call('observe'));
  // If another node has taken the turn meanwhile, the analysis would advise ending its standby.
  if (current.cib.status.procedure?.runId !== facts.cib.status.procedure?.runId) return current;
  return { ...current, standbyProblems, loss: typeof loss === 'string' ? undefined : loss.problems };
}

function* warnOfRisks({ node, isForced }: RebootRequest, facts: ClusterFacts): Steps {
  const soleCopy = isForced ? firstOf(obstaclesTo(node, facts), 'soleCopy') : undefined;
  if (soleCopy !== undefined) yield* call('remark', `warning: ${soleCopy}`);
  const names = configuredNames(facts.cib.configuration);
  for (const { resource, node: target, text } of facts.standbyProblems ?? [])
    yield* call('remark', `warning: ${names.serviceOf(resource)} would move to ${target}, but ${text}`);
}

/** Undefined if the next step is the daemon's. */
type Outcome = { readonly restart: Restart } | { readonly failure: string } | undefined;

function* perform(run: Run, request: RebootRequest, procedure: Procedure): Steps<Outcome> {
  const phase = phaseOf(procedure);
  if (phase === 'updating') return yield* update(run, request, procedure);
  if (phase !== 'restarting' && phase !== 'rebooting') return undefined;
  const failure = yield* call('restart', phase === 'rebooting' ? 'machine' : 'daemon');
  if (failure !== undefined) return { failure };
  return phase === 'restarting' ? { restart: 'nothing' } : undefined;
}

function* update(run: Run, request: RebootRequest, procedure: Procedure): Steps<Outcome> {
  const { node, hasUpdate } = request;
  if (hasUpdate) {
    const postponed = postponement(procedure);
    if (postponed !== undefined) return { failure: postponed };
    const failure = yield* call('update');
    // Package scripts sometimes start or enable their units, even if the update then fails.
    yield* patiently(request, () => call('probe', node));
    if (failure !== undefined) return { failure };
  }
  const outcome = yield* patiently(request, () => call('inspectMachine'));
  if ('failure' in outcome || outcome.restart === 'nothing') return outcome;
  const [obstacle] = yield* patiently(request, function* () {
    return yield* testWitness(run, (yield* call('observe')).settings, node);
  });
  return obstacle === undefined ? outcome : { failure: obstacle.text };
}

const isTransient = (error: unknown): boolean =>
  error instanceof SystoleError && ['conflict', 'unavailable', 'noQuorum', 'timedOut'].includes(error.code);

const observe = (request: RebootRequest): Steps<Observation> => patiently(request, () => call('observe'));

/** Repeats an attempt while the daemon restarts. There is no clock without the daemon, so only the pauses are counted. */
function* patiently<Result>({ timeoutMs }: RebootRequest, attempt: () => Steps<Result>): Steps<Result> {
  for (let waitedMs = 0; ; waitedMs += pollMs) {
    try {
      return yield* attempt();
    } catch (error) {
      if (!isTransient(error) || waitedMs > timeoutMs) throw error;
    }
    yield* call('sleep', pollMs);
  }
}

/** Returns false if the caller has to read the CIB again to learn what happened. */
function* tryCommit({ command }: RebootRequest, before: Cib, after: Cib): Steps<boolean> {
  const { step = '', failure = step } = after.status.procedure ?? {};
  try {
    yield* call('change', diff(before, after), `${command}: ${failure}`);
    return true;
  } catch (error) {
    if (isTransient(error)) return false;
    throw error;
  }
}
