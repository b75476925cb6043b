/**
 * What a configuration may leave out: every resource is monitored, and an operation has the timeout that its agent recommends.
 * Pacemaker does neither, so its inputs are planned as they are written.
 */
import { type Cib, impliedMonitorName, type RecommendedTimeouts, recommendedTimeouts } from '@systole/cib';
import { unitTimeoutMs } from '@systole/kernel';
import type { Context } from './context.ts';
import type { ConfiguredOperation, PrimitiveDefinition } from './definition.ts';

const impliedIntervalMs = 10_000;
/** Tells the executor that the agent may never have had to report the promoted role. */
const impliedMeta = [{ pairs: [{ name: impliedMonitorName, value: 'true' }] }];

export const isMonitor = ({ name, intervalMs, source }: ConfiguredOperation): boolean =>
  name === 'monitor' && intervalMs > 0 && source.role !== 'Stopped';

/** Adds a monitor for each active role that has none. A disabled monitor counts, because it was disabled on purpose. */
export function withImpliedMonitors(
  { id, operations }: PrimitiveDefinition,
  isPromotable: boolean,
): readonly ConfiguredOperation[] {
  const all = [...operations];
  for (const isPromoted of isPromotable ? [false, true] : [false]) {
    if (all.some((one) => isMonitor(one) && (one.source.role === 'Promoted') === isPromoted)) continue;
    const taken = new Set(all.map((one) => one.intervalMs));
    let intervalMs = impliedIntervalMs;
    while (taken.has(intervalMs)) intervalMs += 1000;
    const source = { name: 'monitor', interval: `${intervalMs / 1000}s`, parameters: [], meta: [] };
    all.push({
      id: `${id}-implied-monitor-${source.interval}`,
      name: 'monitor',
      intervalMs,
      isEnabled: true,
      source: isPromoted ? { ...source, role: 'Promoted' } : source,
    });
  }
  return all;
}

/** Fence devices and connections are tested in other ways. */
export function withMonitors(
  { options }: Context,
  definition: PrimitiveDefinition,
  isPromotable: boolean,
): PrimitiveDefinition {
  if (!options.impliesOperations || definition.isFenceDevice || definition.isConnection) return definition;
  const operations = withImpliedMonitors(definition, isPromotable);
  if (operations.length === definition.operations.length) return definition;
  // If the operator has given another role or the probe more time, the agent needs that here too.
  const timeout = definition.operations.find((one) => one.name === 'monitor' && one.source.timeout)?.source.timeout;
  const completed = (one: ConfiguredOperation): ConfiguredOperation => {
    if (definition.operations.includes(one)) return one;
    const meta = one.source.role === 'Promoted' ? impliedMeta : [];
    return { ...one, source: { ...one.source, meta, ...(timeout !== undefined && { timeout }) } };
  };
  return { ...definition, operations: operations.map(completed) };
}

const unitTimeouts: RecommendedTimeouts = new Map([
  ['start', unitTimeoutMs],
  ['stop', unitTimeoutMs],
]);

const recommendationsByCib = new WeakMap<Cib, ReturnType<typeof recommendedTimeouts>>();

/** Undefined unless the agent recommends more than the general default. */
export function recommendedTimeoutMs(
  { cib, options }: Context,
  { agent, settings }: PrimitiveDefinition,
  { name, intervalMs }: Pick<ConfiguredOperation, 'name' | 'intervalMs'>,
): number | undefined {
  if (!options.impliesOperations) return undefined;
  // Another site starts resources a fixed time after a ticket is lost, which was chosen for the stop timeouts as they are written.
  if (name === 'stop' && cib.configuration.constraints.some(({ kind }) => kind === 'ticket')) return undefined;
  // A monitor's timeout is part of its digest, and a changed digest begins a rolling restart.
  if (intervalMs > 0 && settings.meta.has('hot-standby')) return undefined;
  if (agent.class === 'systemd') return unitTimeouts.get(name);
  const known = recommendationsByCib.getOrInsertComputed(cib, () => recommendedTimeouts(cib.status));
  return known(agent)?.get(name);
}
