/** One node's turn in a rollout: it installs the version, restarts its instances if they need that, and tests them. */
import { type CurrentRun, dataRecordsOf, describeCurrentRun, prerequisitesOf, reasonCodes } from '@systole/cib';
import { isForced } from '@systole/procedures/driven-record';
import { done, isSettled } from '@systole/procedures/driven-steps';
import { runWaitMs } from '@systole/procedures/driven/advance';
import { runsOn } from '@systole/procedures/job-runs';
import type { Rollout } from '../versions/rollouts.ts';
import { holdersOf, monitorsOn } from './copies.ts';
import { readingLog } from './health.ts';
import type { ServiceAction, ServiceDecision, ServiceRound, ServiceStep } from './memory.ts';
import { withOnceGuard, withoutOnceGuard } from './once-guard.ts';
import type { RollPlan } from './restart-plan.ts';
import { preparingRoll, rolling } from './roll.ts';
import {
  changing,
  copyOn,
  excusedIn,
  isOfReplacedInstance,
  isOnline,
  laterFailure,
  namesOf,
  partsOf,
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

/** An idle cluster may not have seen the latest report yet. */
const noticeMs = 1000;

type OnNode = (round: ServiceRound, node: string) => ServiceDecision;

/** A release may be what has crashed the machine, so it goes no further. */
function afterLoss(round: ServiceRound, plan: RolloutPlan, node: string): ServiceDecision {
  if (plan.kind === 'files') return { ...done, memory: { ...changing(round, plan, without(node)), turn: '' } };
  const cause = `${node} went offline while it was installing ${subjectOf(plan)}`;
  return round.memory.once?.hasRun === false
    ? { cause: `${cause}, so --once may have run partly`, reasonCode: reasonCodes.onceInterrupted }
    : { cause };
}

const hasHadTurn = (round: ServiceRound, plan: RolloutPlan, node: string): boolean =>
  plansOf(plan).some((one) => rolloutOf(round, one).loading.includes(node));

/** Those on which `--once` may run, until it has begun: the node with the data of a service, or else any with an instance to restart. */
function nodesForOnce(round: ServiceRound, plan: RolloutPlan, left: readonly string[]): readonly string[] {
  if (plan.hasOnce !== true || round.memory.once !== undefined) return [];
  const activeFor = (plans: readonly RolloutPlan[]): readonly string[] =>
    left.filter((node) => plans.some((one) => copyOn(round, one, node)?.isActive === true));
  const records = [...dataRecordsOf(round.cib.configuration).values()];
  const recordOf = (one: RolloutPlan) => records.find(({ service }) => service === one.service);
  const first = plansOf(plan).find((one) => recordOf(one) ?? partsOf(round, one)?.volume);
  const withData = first ? [left.filter((node) => node === recordOf(first)?.node), activeFor([first])] : [];
  const choices = [...withData, activeFor(plansOf(plan))];
  return choices.find((nodes) => nodes.length > 0) ?? left;
}

/** The order is decided again before each node, because an address may have moved. No instance restarts before `--once`. */
function nodesLeft(round: ServiceRound, plan: RolloutPlan): readonly string[] {
  const impactOn = (node: string, one: RolloutPlan): number => {
    const service = partsOf(round, one);
    const { isActive = false, isServing = false } = copyOn(round, one, node) ?? {};
    const isHolder = service !== undefined && holdersOf(round.state, service).includes(node);
    return Number(isActive) + Number(isServing) + 2 * Number(isHolder);
  };
  const impact = (node: string): number => plansOf(plan).reduce((sum, one) => sum + impactOn(node, one), 0);
  const left = plannedNodes(plan).filter((node) => isOnline(round, node) && !hasHadTurn(round, plan, node));
  const forOnce = nodesForOnce(round, plan, left);
  const isDeferred = (node: string): boolean => forOnce.length > 0 && !forOnce.includes(node) && impact(node) > 0;
  return left.toSorted((a, b) => Number(isDeferred(a)) - Number(isDeferred(b)) || impact(a) - impact(b));
}

export function awaitInstalled(round: ServiceRound, plan: RolloutPlan, node: string): ServiceDecision {
  if (!isOnline(round, node)) return afterLoss(round, plan, node);
  const own = plansOf(plan).filter(({ planned }) => planned.includes(node));
  const isInstalled = (one: RolloutPlan): boolean => {
    const { version, state = '', awaits } = reportOf(round, one, node) ?? {};
    const isReloading = awaits === 'reload' && rolloutOf(round, one).loading.includes(node);
    return version === one.version && ['ready', 'untested'].includes(state) && !isReloading;
  };
  const { once, earlierProblems = [] } = round.memory;
  const failure = own.map((one) => problemOn(round, one, node)).find(Boolean);
  if (failure !== undefined) return failure;
  if (own.every(isInstalled))
    return once?.hasRun === false
      ? { ...done, cib: withoutOnceGuard(round.cib, plan), memory: { once: { ...once, hasRun: true } } }
      : done;
  // An installer may stop or break the running instance. Only what follows its restart counts.
  const added = problemsIn(round, plan).filter((one) => one.node === node && !earlierProblems.includes(one.key));
  if (plan.kind === 'files' || added.length === 0) return undefined;
  return {
    isDone: false,
    text: round.procedure.step,
    memory: { earlierProblems: [...earlierProblems, ...added.map(({ key }) => key)] },
  };
}

/** An installation takes the instance out of service without any edit, so the driver cannot see that it would end a companion's run. */
function runInTheWay({ cib, procedure }: ServiceRound, plan: RolloutPlan, node: string): CurrentRun | undefined {
  if (plan.kind === 'files' || isForced(procedure)) return undefined;
  const names = plansOf(plan).map(({ service }) => service);
  return runsOn(cib, node).find(
    ({ job }) =>
      job.resource !== procedure.data?.['caller'] &&
      prerequisitesOf(cib.configuration, job.name, 'with').some(({ name }) => names.includes(name)),
  );
}

function install(round: ServiceRound, plan: RolloutPlan, node: string): ServiceDecision {
  if (hasHadTurn(round, plan, node)) return awaitInstalled(round, plan, node);
  const run = runInTheWay(round, plan, node);
  if (run !== undefined) {
    const text = `waiting for ${describeCurrentRun(run)}`;
    return round.procedure.step === text ? undefined : { isDone: false, text };
  }
  const isOnce = nodesForOnce(round, plan, nodesLeft(round, plan)).includes(node);
  const including = (rollout: Rollout): Rollout => ({
    ...rollout,
    nodes: [...new Set([...rollout.nodes, node])],
    loading: [...rollout.loading, node],
    ...(isOnce && { onceOn: node }),
  });
  const monitors = plansOf(plan).flatMap((one) => {
    const service = partsOf(round, one);
    return service === undefined ? [] : monitorsOn(round.state, service, node);
  });
  return {
    isDone: false,
    text: `installing ${subjectOf(plan)} on ${node}${isOnce ? ', and running --once there' : ''}`,
    ...(isOnce && { cib: withOnceGuard(round, plan, node) }),
    memory: {
      ...changing(round, plan, (rollout) => (rollout.planned.includes(node) ? including(rollout) : rollout)),
      ...(plan.kind === 'release' && { replacedMonitors: [...(round.memory.replacedMonitors ?? []), ...monitors] }),
      ...(isOnce && { once: { node, hasRun: false } }),
    },
  };
}

/** `own` is the part of `plan` for one service. */
function verify(round: ServiceRound, plan: RolloutPlan, own: RolloutPlan, node: string): ServiceDecision {
  if (!isOnline(round, node)) return afterLoss(round, plan, node);
  const failure = laterFailure(round, plan);
  if (failure !== undefined || plan.kind === 'files') return failure ?? done;
  // An instance that was not running may start now.
  if (!isSettled(round, serversOf(round, plan)) || round.lasted('idle') < noticeMs) return undefined;
  const isTested = reportOf(round, own, node)?.state === 'ready';
  if (!isTested && copyOn(round, own, node)?.isActive === true) return undefined;
  // The node has cleared the failures that were noticed during the installation, but not the later ones.
  const targets = problemsIn(round, plan)
    .filter((one) => one.node === node && one.isFailure && isOfReplacedInstance(round, one))
    .map(({ resource }) => ({ resource, node }));
  return targets.length === 0 || round.reply?.isCleaned === true ? done : { request: { type: 'cleanUp', targets } };
}

const rollOn = (roll: RollPlan, node: string): RollPlan => ({ ...roll, nodes: [node] });

/** The steps for whichever node is next. They do nothing if none is left. */
export function turnSteps(plan: RolloutPlan): readonly ServiceStep[] {
  const text = `updating ${namesOf(plan)}`;
  const installMs = Math.max(timeoutOf(plan), plan.kind === 'release' ? runWaitMs : 0);
  const inTurn = (nodes: readonly string[], decide: OnNode, timeoutMs = timeoutOf(plan)): ServiceAction => ({
    text,
    timeoutMs,
    decide: (round) => {
      const { turn = '' } = round.memory;
      return nodes.includes(turn) ? decide(round, turn) : done;
    },
  });
  const choose: ServiceAction['decide'] = (round) =>
    laterFailure(round, plan) ?? { ...done, memory: { turn: nodesLeft(round, plan)[0] ?? '', isRestarting: false } };
  // An installation takes the instance out of service, so it is refused wherever its restart would be.
  const admitting = (own: RolloutPlan): ServiceStep =>
    inTurn(own.planned, (round, node) =>
      own.kind === 'release' && own.roll !== undefined && copyOn(round, own, node)?.isServing === true
        ? preparingRoll(rollOn(own.roll, node), []).decide(round)
        : done,
    );
  const loading = (own: RolloutPlan): readonly ServiceStep[] => {
    const [{ roll, planned }, explain] = [own, readingLog(own.service)];
    const prepare: OnNode = (round, node) => {
      const isNeeded = reportOf(round, own, node)?.awaits === 'restart' && copyOn(round, own, node)?.isAvailable;
      if (roll === undefined || isNeeded !== true) return { ...done, memory: { isRestarting: false } };
      const decision = preparingRoll(rollOn(roll, node), []).decide(round);
      const isPrepared = decision !== undefined && 'isDone' in decision;
      return isPrepared ? { ...decision, memory: { ...decision.memory, isRestarting: true } } : decision;
    };
    const restart: OnNode = (round, node) => {
      if (roll === undefined || round.memory.isRestarting !== true) return done;
      const known = [...(round.memory.known ?? []), ...excusedIn(round, own)];
      return rolling(rollOn(roll, node)).decide({ ...round, memory: { ...round.memory, known } });
    };
    return [
      inTurn(planned, prepare),
      { ...inTurn(planned, restart, roll && rolling(roll).timeoutMs), explain },
      { ...inTurn(planned, (round, node) => verify(round, plan, own, node)), explain },
    ];
  };
  return [
    { text, decide: choose },
    ...plansOf(plan).map(admitting),
    {
      ...inTurn(plannedNodes(plan), (round, node) => install(round, plan, node), installMs),
      explain: readingLog(plan.service),
    },
    ...plansOf(plan).flatMap(loading),
  ];
}
