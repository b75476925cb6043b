/** Runs the stages of the policy engine: observe the cluster, choose the desired state, and plan the way there. */
import { INFINITY, type PolicyInput, type Unmanaged } from '@systole/cib';
import { defined } from '@systole/kernel';
import type { Options } from './configuration/options.ts';
import type { Constraints } from './constraints/relations.ts';
import type { Roll } from './constraints/roll.ts';
import type { Transition, TransitionSettings } from './graph/transition.ts';
import { planWithHealing } from './healing/heal.ts';
import { cloneOf, type ClusterState, type Instance, type Message, type Recheck } from './observe/cluster-state.ts';
import { changesMachine } from './observe/links.ts';
import { readClusterState, type ReadOptions } from './observe/read-cluster-state.ts';
import type { Placement } from './placement/placement.ts';
import type { Plan } from './plan/plan.ts';
import { readConstraints } from './rolling/read-constraints.ts';
import { watchesIn } from './rolling/watches.ts';

export interface ScheduleOptions extends ReadOptions {
  /** For predictions, which must not count on a node where a self-healing resource has recently failed. */
  readonly omitsRetries?: boolean;
}

/** The transition, and the result of each stage that led to it. */
export interface Decision {
  readonly transition: Transition;
  readonly clusterState: ClusterState;
  readonly constraints: Constraints;
  readonly placement: Placement;
  readonly plan: Plan;
  readonly messages: readonly Message[];
  /** The top-level resources that might still be recovered, because their trials were postponed to a later run. */
  readonly unfinished: readonly Instance[];
  /** The earliest time at which the same CIB may lead to another decision. */
  readonly recheck: Recheck | undefined;
}

export function schedule(cib: PolicyInput, options: ScheduleOptions): Decision {
  const state = readClusterState(cib, options);
  const mayBeMasked = options.mayBeMasked === true;
  const constraints = readConstraints(state, mayBeMasked);
  const rolls = [...new Set(constraints.rolls.values())];
  const {
    plan,
    unfinished,
    recheck: retry,
  } = planWithHealing({ state, constraints, mayBeMasked }, options.omitsRetries !== true);
  const other = earliestRecheck(state, constraints);
  const watches = watchesIn(state, constraints);
  const timeouts = watches.map(({ until }) => ({ at: until, reason: 'the test of a new instance times out' }));
  const recheck = [retry, ...rolls.map(resumptionOf), ...timeouts].reduce(earlier, other);
  const isProvisional = state.primitives.some(changesMachine);
  const needsFollowUp = plan.steps.some(
    ({ instance }) => rolls.length > 0 || (instance !== undefined && decidesNextPlan(instance)),
  );
  return {
    transition: {
      settings: settingsOf(state.options, recheck),
      ...plan.graph,
      ...(isProvisional && { isProvisional }),
      ...(needsFollowUp && { needsFollowUp }),
      ...(watches.length > 0 && { watches: watches.map(({ until: _until, ...watch }) => watch) }),
      ...(unfinished.length > 0 && { unfinished: unfinished.map(({ id }) => id) }),
      ...defined({ unmanaged: unmanagedIn(state) }),
    },
    clusterState: state,
    constraints,
    placement: plan.placement,
    plan,
    messages: [...state.messages, ...constraints.messages, ...plan.messages, ...warningsAbout(unfinished)],
    unfinished,
    recheck,
  };
}

/** A resource that a failure has blocked is not included, because no operator has taken it over. */
function unmanagedIn(state: ClusterState): Unmanaged | undefined {
  const instances = state.primitives.filter((one) => one.isMaintenance || !one.definition.settings.isManaged);
  const resources = [...new Set(instances.map(({ configId }) => configId))].toSorted();
  const nodes = state.nodes.flatMap(({ name, isMaintenance }) => (isMaintenance ? name : [])).toSorted();
  return resources.length === 0 && nodes.length === 0 ? undefined : { resources, nodes };
}

/** A hot standby instance may begin to serve. An instance whose promotion has failed may be promoted again once it is recovered. */
const decidesNextPlan = (instance: Instance): boolean =>
  cloneOf(instance)?.isHotStandby === true ||
  (instance.kind === 'primitive' && instance.roleLimit?.role === 'Unpromoted');

const earlier = (one: Recheck | undefined, other: Recheck | undefined): Recheck | undefined =>
  (other?.at ?? Infinity) < (one?.at ?? Infinity) ? other : one;

const resumptionOf = ({ state }: Roll): Recheck | undefined =>
  'until' in state ? { at: state.until, reason: 'a rolling restart continues' } : undefined;

const namesMax = 5;

function warningsAbout(unfinished: readonly Instance[]): readonly Message[] {
  if (unfinished.length === 0) return [];
  const names = unfinished.slice(0, namesMax).map(({ id }) => id);
  const more = unfinished.length > namesMax ? ` and ${unfinished.length - namesMax} more` : '';
  const text = `the recovery search for ${names.join(', ')}${more} reached its work limit and continues in the next run`;
  return [{ level: 'warning', text }];
}

function earliestRecheck({ recheck, now }: ClusterState, { recheckBy }: Constraints): Recheck | undefined {
  const isEarlier = recheckBy !== undefined && recheckBy > now && recheckBy < (recheck?.at ?? Infinity);
  return isEarlier ? { at: recheckBy, reason: 'a rule changes its outcome' } : recheck;
}

const settingsOf = (options: Options, recheck: Recheck | undefined): TransitionSettings => ({
  clusterDelayMs: options.clusterDelayMs,
  fencingTimeoutMs: options.fencingTimeoutMs,
  batchLimit: options.batchLimit,
  ...(options.nodeActionLimit > 0 && { nodeActionLimit: options.nodeActionLimit }),
  migrationLimit: options.migrationLimit,
  failedStopOffset: INFINITY,
  failedStartOffset: options.isStartFailureFatal ? INFINITY : 1,
  ...defined({ recheckBy: recheck?.at }),
});
