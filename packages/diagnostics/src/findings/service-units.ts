/** Finds the configured resources that have a systemd unit, and the settings that decide who may start it. */
import {
  allPrimitives,
  type Cib,
  healthCheckMeta,
  isJobAgent,
  jobsOf,
  metaAttribute,
  policyInput,
  recoveryOf,
  templatesIn,
  traitsOf,
} from '@systole/cib';
import { defined } from '@systole/kernel';
import { isIgnoredOn, isPrimitive, operationTimeoutMs, readClusterState, topOf } from '@systole/pe';
import { type AgentName, unitName, unitOfScript } from '@systole/ra';

export interface UnitService {
  readonly id: string;
  readonly agent: AgentName;
  /** The unit that the cluster starts. Absent for an OCF agent. */
  readonly unit?: string;
  /** That unit, or the ones with which the distribution would start the same server. */
  readonly units: readonly string[];
  /** The resource runs its unit only at the times of a schedule. */
  readonly isJob: boolean;
  /** It is not cloned, so a second copy is a fault. */
  readonly isSingle: boolean;
  /** False for `is-managed=false`, but not during maintenance. */
  readonly isManaged: boolean;
  /** The resource is unmanaged, or it, the cluster or the node is in maintenance. An operator may then start it. */
  readonly isReleased: boolean;
  /** Only the node's maintenance has released it, so the cluster may be running it on another node. */
  readonly mayRunElsewhere: boolean;
  /** systemd skips the starts that the cluster has not asked for. By default, unless a second copy is harmless. */
  readonly preventsExternalStart: boolean;
  /** `prevent-external-start` is set explicitly, so a health check that passes on a standby is taken for a second copy. */
  readonly trustsStandbyCheck: boolean;
  readonly startTimeoutMs: number;
  readonly stopTimeoutMs: number;
  readonly healthCheck?: { readonly target: string; readonly timeoutMs: number };
}

/** The unit that the agent itself starts, if any. */
export const ownUnit = ({ class: kind, type }: AgentName): string | undefined => {
  if (kind === 'lsb') return unitOfScript(type);
  return kind === 'systemd' || kind === 'service' ? unitName(type) : undefined;
};

/** The unit that the agent starts, or those with which the distribution would start the same server. */
export function unitsOf(agent: AgentName): readonly string[] {
  const own = ownUnit(agent);
  if (own !== undefined) return [own];
  return (traitsOf(agent).units ?? []).map(unitName);
}

/** The runs of a job are commands too. */
export const isCommandAgent = (agent: AgentName): boolean => traitsOf(agent).feature === 'command' || isJobAgent(agent);

export const isComposeAgent = (agent: AgentName): boolean => traitsOf(agent).feature === 'compose';

const isRelevant = (agent: AgentName | undefined): boolean =>
  agent !== undefined && (unitsOf(agent).length > 0 || isComposeAgent(agent));

/** The primitives whose service something else on `node` could start. Those inside bundles are left out. */
export function unitServices(
  cib: Cib,
  node: string,
  present: { readonly now: number; readonly timeZone: string },
): readonly UnitService[] {
  const { resources } = cib.configuration;
  const jobUnits = new Map(
    jobsOf(cib.configuration).flatMap(({ resource, schedule, unit }) =>
      schedule !== undefined && unit ? [[resource, unit] as const] : [],
    ),
  );
  if (
    jobUnits.size === 0 &&
    ![...allPrimitives(resources), ...templatesIn(resources).values()].some(({ agent }) => isRelevant(agent))
  )
    return [];
  // Operation histories are most of the policy engine's work, and say nothing about the settings.
  const nodes = cib.status.nodes.map((one) => ({ ...one, history: [] }));
  const state = readClusterState(policyInput({ ...cib, status: { ...cib.status, nodes } }, true), present);
  const isInMaintenance = state.nodes.some(({ name, isMaintenance }) => name === node && isMaintenance);
  const primitives = state.instances.filter(isPrimitive).filter((one) => topOf(one, true).kind !== 'bundle');
  return [...new Map(primitives.map((one) => [one.configId, one])).values()]
    .filter(({ configId, agent }) => isRelevant(agent) || jobUnits.has(configId))
    .map((instance) => {
      const { configId: id, agent, meta, definition } = instance;
      const target = definition.healthCheck?.[healthCheckMeta.target];
      const isSingle = topOf(instance, true).kind !== 'clone';
      const guard = meta.has('prevent-external-start') ? metaAttribute(meta, 'prevent-external-start') : undefined;
      const jobUnit = jobUnits.get(id);
      const units = agent.class === 'ocf' && isIgnoredOn(state, instance, node) ? [] : unitsOf(agent);
      return {
        id,
        agent,
        units: jobUnit === undefined ? units : [jobUnit],
        isJob: jobUnit !== undefined,
        isSingle,
        isManaged: metaAttribute(meta, 'is-managed'),
        isReleased: !instance.isManaged || isInMaintenance,
        mayRunElsewhere: isSingle && instance.isManaged && isInMaintenance,
        preventsExternalStart: guard ?? (isSingle && recoveryOf(cib.configuration, id).allowance === undefined),
        trustsStandbyCheck: guard === true,
        startTimeoutMs: operationTimeoutMs(state, instance, 'start', 0),
        stopTimeoutMs: operationTimeoutMs(state, instance, 'stop', 0),
        ...defined({
          unit: jobUnit ?? ownUnit(agent),
          healthCheck:
            target === undefined ? undefined : { target, timeoutMs: metaAttribute(meta, 'health-check-timeout') },
        }),
      };
    });
}
