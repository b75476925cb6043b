/** Begins a deploy, for the shell and the console. */
import { type Cib, type TurnClaim } from '@systole/cib';
import type { Present } from '@systole/diagnostics/decision/plan';
import { sh } from '@systole/kernel';
import type { DrivenClaim } from '@systole/procedures/driven-record';
import { stateOf } from '@systole/procedures/services';
import { crashDetectionMs, operationTimeouts } from '../parts.ts';
import { endpointsOf } from './reachability.ts';
import { planDeploy } from './restart-order.ts';
import type { RollPlan } from './restart-plan.ts';
import { beginProcedure } from './turn.ts';

interface DeployRequest {
  readonly name: string;
  /** Restarts only this node's instance of a clone. */
  readonly node?: string | undefined;
  /** How long a restarted copy must keep passing its check before it counts as working. */
  readonly minUptimeMs?: number | undefined;
}

/** Longer than two monitor intervals of a hot standby. */
const defaultUptimeMs = 5000;
/** For scheduling and probes, in addition to the service's own timeouts. */
const marginMs = 30_000;

/** `cib` must say whether the cluster has quorum. @throws SystoleError if the service cannot be restarted now. */
export function planRoll(cib: Cib, present: Present, request: DeployRequest): RollPlan {
  const { name, node, minUptimeMs } = request;
  const nodes = planDeploy(stateOf(cib, present), name, node);
  const { startMs, stopMs } = operationTimeouts(cib.configuration, name);
  const endpoints = endpointsOf(cib.configuration, name);
  return {
    endpoints,
    nodes,
    minUptimeMs: minUptimeMs ?? Math.max(defaultUptimeMs, crashDetectionMs(cib.configuration, name)),
    timeoutMs: startMs + stopMs + marginMs,
  };
}

/** `node` is the member that drives the deploy. */
export function deployClaim(plan: RollPlan, node: string): DrivenClaim {
  const { name } = plan.endpoints;
  return { kind: 'deploy', node, command: sh`service deploy ${name}`, input: plan };
}

/**
 * The CIB in which the deploy has begun.
 *
 * @throws SystoleError if the service cannot be restarted now, or a conflicting procedure is in progress.
 */
export function beginDeploy(
  cib: Cib,
  present: Present,
  request: DeployRequest,
  { node, ...author }: Pick<TurnClaim, 'runId' | 'user' | 'node'>,
): Cib {
  const claim = deployClaim(planRoll(cib, present, request), node);
  return beginProcedure(cib, claim, { ...author, holder: node }, { now: present.now });
}
