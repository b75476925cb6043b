/** The plan of a rollout, and what its steps read from the CIB and store in the procedure's memory. */
import type { ServiceSurveyRequest } from '@systole/api';
import {
  attributesOn,
  nodeFacts,
  readFact,
  reasonCodes,
  type ServiceParts,
  servicesOfConfiguration,
  type VersionReport,
} from '@systole/cib';
import { invariant, listed } from '@systole/kernel';
import type { Failure } from '@systole/procedures/driven-record';
import { releaseCommandTimeoutMs, type Rollout, type RolloutMemory, rolloutsOf } from '../versions/rollouts.ts';
import { copiesOf, type Copy, type Problem, problemsOf } from './copies.ts';
import type { ServiceRound } from './memory.ts';
import { failureOn, type RollPlan } from './restart-plan.ts';

export interface RolloutPlan extends Pick<Rollout, 'service' | 'kind' | 'version' | 'planned'> {
  /** The node whose files are being published. It has them already, so it runs the first check. */
  readonly source?: string;
  /** Absent unless the service is running. */
  readonly roll?: RollPlan;
  /** The programs that could not be inspected before the nodes had the files. */
  readonly programs?: readonly ServiceSurveyRequest[];
  /** The release has a `--once` command. */
  readonly hasOnce?: true;
  /** The operator has checked the effects of an earlier `--once` command that was interrupted. */
  readonly isOnceChecked?: true;
  /** The services that share the release, or a path. All get their new version, or none does. */
  readonly others?: readonly RolloutPlan[];
}

export const plansOf = (plan: RolloutPlan): readonly RolloutPlan[] => [plan, ...(plan.others ?? [])];

export function together([first, ...others]: readonly RolloutPlan[]): RolloutPlan {
  invariant(first !== undefined, 'a rollout has a service');
  return others.length === 0 ? first : { ...first, others };
}

export const plannedNodes = (plan: RolloutPlan): readonly string[] => [
  ...new Set(plansOf(plan).flatMap(({ planned }) => planned)),
];

export const namesOf = (plan: RolloutPlan): string => listed(plansOf(plan).map(({ service }) => service));

export const subjectOf = (plan: RolloutPlan): string => `the ${plan.kind} of ${namesOf(plan)}`;

/** Longer than a standby check and a reload, with their own timeouts. */
export const filesTimeoutMs = 600_000;

export const timeoutOf = ({ kind, hasOnce }: RolloutPlan): number =>
  filesTimeoutMs + (kind === 'release' ? releaseCommandTimeoutMs * (hasOnce ? 2 : 1) : 0);

export const reportOf = (
  { cib }: ServiceRound,
  { service, kind }: RolloutPlan,
  node: string,
): VersionReport | undefined => readFact(attributesOn(cib, node), nodeFacts.versions, service)?.[kind];

export const isOnline = ({ state }: ServiceRound, node: string): boolean => {
  const found = state.nodeByName.get(node);
  return found?.isOnline === true && !found.isUnclean && !found.isShutdown;
};

export const partsOf = ({ cib }: ServiceRound, { service }: RolloutPlan): ServiceParts | undefined =>
  servicesOfConfiguration(cib.configuration).find(({ name }) => name === service);

/** Those of all services of the plan. */
export const serversOf = (round: ServiceRound, plan: RolloutPlan): readonly string[] =>
  plansOf(plan).flatMap((one) => partsOf(round, one)?.servers ?? []);

export const problemsIn = (round: ServiceRound, plan: RolloutPlan): readonly Problem[] =>
  problemsOf(round.state, serversOf(round, plan));

export function copyOn(round: ServiceRound, plan: RolloutPlan, node: string): Copy | undefined {
  const service = partsOf(round, plan);
  return service && copiesOf(round.state, service).find((one) => one.node === node);
}

export function rolloutOf({ memory }: ServiceRound, { service, kind, version, planned }: RolloutPlan): Rollout {
  const stored = rolloutsOf(memory).find((one) => one.service === service);
  return stored ?? { service, kind, version, planned, nodes: [], loading: [] };
}

/** The memory in which the rollout of each service has been changed. */
export function changing(round: ServiceRound, plan: RolloutPlan, change: (rollout: Rollout) => Rollout): RolloutMemory {
  const others = plan.others?.map((one) => change(rolloutOf(round, one)));
  return { rollout: change(rolloutOf(round, plan)), ...(others && { otherRollouts: others }) };
}

export const without =
  (node: string) =>
  (rollout: Rollout): Rollout => ({
    ...rollout,
    nodes: rollout.nodes.filter((one) => one !== node),
    loading: rollout.loading.filter((one) => one !== node),
  });

export function problemOn(round: ServiceRound, plan: RolloutPlan, node: string): Failure | undefined {
  const { problem } = reportOf(round, plan, node) ?? {};
  if (problem?.version !== plan.version) return undefined;
  const interruption = problem.isInterrupted && { reasonCode: reasonCodes.onceInterrupted };
  return { cause: `on ${node}, ${problem.text}`, node, ...interruption };
}

/** An installer may stop the instance, and its monitor may notice that only after the installation. */
export const isOfReplacedInstance = ({ memory }: ServiceRound, { transitionKey = '' }: Problem): boolean =>
  memory.replacedMonitors?.includes(transitionKey) === true;

/** The keys of the problems that the new version has not caused. */
export const excusedIn = (round: ServiceRound, plan: RolloutPlan): readonly string[] => [
  ...(round.memory.earlierProblems ?? []),
  ...problemsIn(round, plan).flatMap((one) => (isOfReplacedInstance(round, one) ? one.key : [])),
];

/** A version may also fail some time after its node's turn: by a crash, or by the test of an instance that has started since. */
export function laterFailure(round: ServiceRound, plan: RolloutPlan): Failure | undefined {
  const excused = excusedIn(round, plan);
  for (const one of plansOf(plan)) {
    const service = partsOf(round, one);
    const nodes = rolloutOf(round, one).loading.filter((node) => isOnline(round, node));
    const failed = problemsOf(round.state, service?.servers ?? []).find(
      ({ key, node, isFailure }) => isFailure && !excused.includes(key) && nodes.includes(node),
    );
    const failure =
      nodes.map((node) => problemOn(round, one, node)).find(Boolean) ??
      (service && failed && failureOn(round, service, failed.node, excused));
    if (failure !== undefined) return failure;
  }
  return undefined;
}
