/** Begins a deploy, for the shell and the console. */
import { type Cib, metaAttribute, type TurnClaim, unconditionalValues, withProcedure } from '@systole/cib';
import type { Present } from '@systole/diagnostics/decision/plan';
import { sh } from '@systole/kernel';
import { type DrivenClaim, newProcedure } from '@systole/procedures/driven-record';
import { turnIsTaken } from '@systole/procedures/run';
import { stateOf } from '@systole/procedures/services';
import { crashDetectionMs, operationTimeouts } from '../parts.ts';
import { endpointsOf } from './clients.ts';
import { planDeploy } from './restart-order.ts';
import type { RollPlan } from './roll.ts';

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

export const isHotStandby = ({ configuration }: Cib, name: string): boolean =>
  configuration.resources.some(
    ({ id, kind, meta }) => id === name && kind === 'clone' && metaAttribute(unconditionalValues(meta), 'hot-standby'),
  );

/** `cib` must say whether the cluster has quorum. @throws SystoleError if the service cannot be restarted now. */
export function planRoll(cib: Cib, present: Present, { name, node, minUptimeMs }: DeployRequest): RollPlan {
  const nodes = planDeploy(stateOf(cib, present), name, node);
  const { startMs, stopMs } = operationTimeouts(cib.configuration, name);
  return {
    endpoints: endpointsOf(cib.configuration, name),
    nodes,
    minUptimeMs: minUptimeMs ?? Math.max(defaultUptimeMs, crashDetectionMs(cib.configuration, name)),
    timeoutMs: startMs + stopMs + marginMs,
  };
}

/** `node` is the member that drives the deploy. */
export function deployClaim(cib: Cib, plan: RollPlan, node: string): DrivenClaim {
  const { name } = plan.endpoints;
  const rolls = isHotStandby(cib, name) ? name : undefined;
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
