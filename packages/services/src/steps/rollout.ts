/**
 * The steps that make a new version of a service's files or release the current one. They only tell the nodes which version to have, and
 * watch their reports, so they never wait for a node that is lost. Such a node finishes or undoes its part when it returns.
 */
import type { ServiceSurveyRequest } from '@systole/api';
import type { Cib } from '@systole/cib';
import { indented } from '@systole/kernel';
import { isForced } from '@systole/procedures/driven-record';
import { done, isSettled } from '@systole/procedures/driven-steps';
import { byText } from '../by-text.ts';
import { withCurrentVersion, withoutRelease } from './current-versions.ts';
import { markingLogs, readingLog } from './health.ts';
import type { ServiceAction, ServiceDecision, ServiceRound, ServiceStep } from './memory.ts';
import { onceRefusal, settlingOnce, withoutOnceGuard } from './once-guard.ts';
import { askingProbes, recordingBaseline, verifyingAddresses } from './reachability.ts';
import { idleMs } from './restart-plan.ts';
import { withoutRollRequest } from './roll.ts';
import {
  changing,
  copyOn,
  filesTimeoutMs,
  isOnline,
  laterFailure,
  namesOf,
  plannedNodes,
  plansOf,
  problemOn,
  problemsIn,
  reportOf,
  rolloutOf,
  type RolloutPlan,
  serversOf,
  subjectOf,
  timeoutOf,
  without,
} from './rollout-plan.ts';
import { awaitInstalled, turnSteps } from './rollout-turn.ts';
import { unlessStopped } from './unless-stopped.ts';

/** For the largest archive on a slow network. */
const copyTimeoutMs = 300_000;
/** How long a member that will not install the version may take to store it. */
const bystanderMs = 30_000;

/** Every online member has the version before any node installs it, so it survives the loss of all but one of them. */
const copying = (plan: RolloutPlan): ServiceAction => ({
  text: `copying ${subjectOf(plan)} to all nodes`,
  timeoutMs: copyTimeoutMs,
  decide: (round) => {
    if (round.memory.rollout === undefined) {
      const earlierProblems = problemsIn(round, plan).map(({ key }) => key);
      const memory = { ...changing(round, plan, (rollout) => rollout), earlierProblems };
      const checked = plan.isOnceChecked && { cib: withoutOnceGuard(round.cib, plan) };
      return onceRefusal(round.cib, plan) ?? { isDone: false, memory, ...checked };
    }
    const members = round.state.nodes.filter(({ kind, name }) => kind === 'member' && isOnline(round, name));
    const lacking = plansOf(plan).flatMap((own) =>
      members.flatMap(({ name: node }) => (reportOf(round, own, node)?.prepared === own.version ? [] : { own, node })),
    );
    const needed = lacking.filter(({ own, node }) => own.planned.includes(node));
    const failure = needed.map(({ own, node }) => problemOn(round, own, node)).find(Boolean);
    if (failure !== undefined) return { cause: failure.cause, code: 'refused' };
    return needed.length > 0 || (lacking.length > 0 && round.lasted('bystanders') < bystanderMs) ? undefined : done;
  },
});

const checkingSource = (plan: RolloutPlan, source: string): ServiceAction => ({
  text: `checking ${subjectOf(plan)} on ${source}`,
  timeoutMs: filesTimeoutMs,
  decide: (round) => {
    if (plansOf(plan).some((one) => rolloutOf(round, one).nodes.includes(source)))
      return awaitInstalled(round, plan, source);
    const memory = changing(round, plan, (one) => (one.planned.includes(source) ? { ...one, nodes: [source] } : one));
    return { isDone: false, memory };
  },
});

/** Whether a node has yet to undo the version of one service, and what to tell the operator if it cannot. */
function undoOn(round: ServiceRound, own: RolloutPlan, node: string) {
  const { trial, state, awaits, problem, isIncomplete } = reportOf(round, own, node) ?? {};
  const isBusy = state === 'updating' || state === 'reloading' || (state === 'overdue' && !isIncomplete);
  const isPending = trial?.version === own.version || isBusy || awaits === 'reload' || awaits === 'restart';
  const hasFailed = state === 'failed';
  const warning = isPending || hasFailed ? `on ${node}, ${problem?.text ?? 'the undo has timed out'}` : undefined;
  return { isPending, hasFailed, warning };
}

/** The last node goes back first, so that a bad version loses its clients early. A node that fails is reported as unfit. */
const withdrawing = (plan: RolloutPlan): ServiceAction => {
  const text = `restoring the previous ${plan.kind} of ${namesOf(plan)}`;
  return {
    text,
    timeoutMs: plansOf(plan).reduce((ms, { roll }) => ms + (roll?.timeoutMs ?? 0), timeoutOf(plan)),
    decide: (round) => {
      const { undoing = '' } = round.memory;
      const undos = isOnline(round, undoing) ? plansOf(plan).map((own) => undoOn(round, own, undoing)) : [];
      const isStarting = !isSettled(round, serversOf(round, plan));
      if (undos.some(({ isPending, hasFailed }) => (isPending || isStarting) && !hasFailed) && !round.isOverdue)
        return undefined;
      const warnings = [...new Set(undos.flatMap(({ warning }) => warning ?? []))];
      const [node] = plansOf(plan).flatMap((own) => rolloutOf(round, own).nodes.slice(-1));
      if (node === undefined) return { ...done, warnings };
      const memory = { ...changing(round, plan, without(node)), undoing: node };
      return { isDone: false, text: `${text} on ${node}`, warnings, memory };
    },
  };
};

const inspecting = (survey: ServiceSurveyRequest, { planned }: RolloutPlan): ServiceAction => ({
  text: `checking ${survey.name} on all nodes`,
  timeoutMs: filesTimeoutMs,
  decide: ({ reply, procedure }) => {
    const found = (reply?.surveys ?? []).filter(({ node }) => planned.includes(node));
    if (found.length === 0 || found.some(({ installation }) => installation === undefined))
      return { request: { type: 'survey', survey: { ...survey, isFull: true } } };
    const problems = byText(found, ({ installation }) => installation?.problems ?? []);
    if (problems.length === 0 || isForced(procedure)) return { ...done, warnings: problems };
    return { code: 'refused', cause: `${survey.name} could not start with the published files:${indented(problems)}` };
  },
});

/**
 * A release counts only on evidence: each service runs it somewhere, and it has passed its test wherever it runs. An instance may have
 * started after its node's turn.
 */
function awaitTested(round: ServiceRound, plan: RolloutPlan): ServiceDecision {
  const failure = laterFailure(round, plan);
  if (failure !== undefined) return failure;
  for (const own of plansOf(plan)) {
    const active = rolloutOf(round, own).loading.filter((node) => copyOn(round, own, node)?.isActive === true);
    const isIdle = (): boolean => isSettled(round, serversOf(round, plan)) && round.lasted('untested') > idleMs;
    if (active.length === 0 && isIdle())
      return { cause: `${own.service} is not running on any node that has the new release, so that is untested` };
    if (active.length === 0 || active.some((node) => reportOf(round, own, node)?.state !== 'ready')) return undefined;
  }
  return plan.hasOnce && round.memory.once?.hasRun !== true ? { cause: 'no node could run --once' } : done;
}

const withVersions = (plan: RolloutPlan, cib: Cib): Cib =>
  plansOf(plan).reduce(
    (edited, { service, kind, version }) => withCurrentVersion(service, kind, version)(edited),
    plansOf(plan).reduce(
      (edited, { service, kind }) => (kind === 'release' ? withoutRelease(service)(edited) : edited),
      cib,
    ),
  );

/** The evidence and the commit are one change, so no failover can come between them. */
const committing = (plan: RolloutPlan): ServiceAction => ({
  text: `updating ${namesOf(plan)}`,
  timeoutMs: filesTimeoutMs,
  decide: (round) => {
    if (plansOf(plan).every((own) => rolloutOf(round, own).loading.length === 0))
      return { cause: 'every node that can run the service was lost' };
    const decision = plan.kind === 'release' ? awaitTested(round, plan) : done;
    return decision === done ? { ...done, cib: withVersions(plan, round.cib) } : decision;
  },
});

/** Installs the version node by node, runs the other steps, and only then makes it current. */
export function withRollout(plan: RolloutPlan, others: readonly ServiceStep[]): readonly ServiceStep[] {
  const { service, source, programs = [] } = plan;
  const [plans, nodes] = [plansOf(plan), plannedNodes(plan)];
  const endpoints = plans.flatMap(({ roll }) => roll?.endpoints ?? []);
  // A procedure can ask the client probes about one service.
  const watched = [...endpoints.filter(({ addresses }) => addresses.length > 0), ...endpoints].slice(0, 1);
  const withdrawal = withdrawing(plan);
  const undo = [
    ...(plan.hasOnce ? [settlingOnce(plan)] : []),
    ...plans.map((own) => ({ text: withdrawal.text, edit: withoutRollRequest(own.service) })),
    withdrawal,
  ];
  const last: ServiceAction['decide'] = (round) => laterFailure(round, plan) ?? done;
  const updating: readonly ServiceStep[] = [
    ...watched.flatMap((one) => [askingProbes(one), markingLogs(one.name), recordingBaseline(one)]),
    { ...copying(plan), isAnnounced: true, undo },
    ...(source !== undefined && nodes.includes(source) ? [checkingSource(plan, source)] : []),
    ...nodes.flatMap(() => turnSteps(plan)),
    ...watched.map((one) => ({ ...verifyingAddresses(one), explain: readingLog(one.name) })),
    { text: `updating ${namesOf(plan)}`, decide: last, explain: readingLog(service) },
  ];
  return [
    ...endpoints.reduce((steps, { name }) => unlessStopped(name, steps), updating),
    ...programs.map((survey) => inspecting(survey, plan)),
    ...others,
    { ...committing(plan), explain: readingLog(service) },
  ];
}
