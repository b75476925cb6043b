/** Begins a deploy, for the shell and the console. */
import {
  type Cib,
  declaresHotStandby,
  reachabilityIn,
  type TurnClaim,
  unconditionalValues,
  withProcedure,
} from '@systole/cib';
import type { Present } from '@systole/diagnostics/decision/plan';
import { sh } from '@systole/kernel';
import { type DrivenClaim, newProcedure } from '@systole/procedures/driven-record';
import { turnIsTaken } from '@systole/procedures/run';
import { stateOf } from '@systole/procedures/services';
import { crashDetectionMs, operationTimeouts } from '../parts.ts';
import { endpointsOf } from './clients.ts';
import { planDeploy } from './restart-order.ts';
import type { RollPlan } from './restart-plan.ts';
import type { ServiceChange } from './steps.ts';

interface DeployRequest {
  readonly name: string;
  /** Restarts only this node's instance of a clone. */
  readonly node?: string | undefined;
  /** How long a restarted copy must keep passing its check before it counts as working. */
  readonly minUptimeMs?: number | undefined;
  /** A member runs release 0.7.0 or earlier, and with it the DC, whose rolling restart tests no instance. */
  readonly hasEarlierMembers?: boolean;
}

/** Longer than two monitor intervals of a hot standby. */
const defaultUptimeMs = 5000;
/** For scheduling and probes, in addition to the service's own timeouts. */
const marginMs = 30_000;

export const isHotStandby = ({ configuration }: Cib, name: string): boolean =>
  configuration.resources.some(
    ({ id, kind, meta }) => id === name && kind === 'clone' && declaresHotStandby(unconditionalValues(meta)),
  );

/** `cib` must say whether the cluster has quorum. @throws SystoleError if the service cannot be restarted now. */
export function planRoll(cib: Cib, present: Present, request: DeployRequest): RollPlan {
  const { name, node, minUptimeMs, hasEarlierMembers = false } = request;
  const nodes = planDeploy(stateOf(cib, present), name, node);
  const { startMs, stopMs } = operationTimeouts(cib.configuration, name);
  const endpoints = endpointsOf(cib.configuration, name);
  // With the client probes turned off, only a restart in place can test the instances.
  const isTestable = endpoints.addresses.length === 0 || reachabilityIn(cib).some(({ service }) => service === name);
  const isLeftToEngine = isHotStandby(cib, name) && isTestable && !hasEarlierMembers;
  return {
    endpoints,
    nodes,
    minUptimeMs: minUptimeMs ?? Math.max(defaultUptimeMs, crashDetectionMs(cib.configuration, name)),
    timeoutMs: startMs + stopMs + marginMs,
    ...(isLeftToEngine && { method: node === undefined ? 'roll' : 'probes' }),
  };
}

/** `node` is the member that drives the deploy. */
export function deployClaim(cib: Cib, plan: RollPlan, node: string): DrivenClaim {
  const { name } = plan.endpoints;
  const rolls = isHotStandby(cib, name) && plan.method === undefined ? name : undefined;
  return { kind: 'deploy', node, command: sh`service deploy ${name}`, input: plan, rolls };
}

/**
 * The CIB in which the deploy has begun. All members must run tasks (feature set 14).
 *
 * @throws SystoleError if the service cannot be restarted now, or another procedure has the turn.
 */
export function beginDeploy(
  cib: Cib,
  present: Present,
  request: DeployRequest,
  { node, ...author }: Pick<TurnClaim, 'runId' | 'user' | 'node'>,
): Cib {
  const claim = deployClaim(cib, planRoll(cib, present, request), node);
  if (cib.status.procedure !== undefined) throw turnIsTaken(cib.status.procedure);
  return withProcedure(cib, newProcedure(claim, { ...author, holder: node }, present.now));
}

/**
 * `earlierDc` is the DC, if it runs release 0.7.0. Its policy engine would not test the restarted instances, but its own procedure does,
 * so it drives the change of a hot standby.
 */
export function changeClaim(change: ServiceChange, command: string, node: string, earlierDc?: string): DrivenClaim {
  const { name, running } = change;
  const claim = { kind: 'service-set', node, command, input: change };
  if (running?.roll === undefined || earlierDc === undefined) return claim;
  const { method: _method, ...roll } = running.roll;
  return { ...claim, node: earlierDc, input: { ...change, running: { ...running, roll } }, rolls: name };
}
