/** Reads a primitive's health check, and derives the monitors that run it. */
import { digestOf, healthCheckMeta, healthChecks, metaAttribute, type RuleContext, valuesOf } from '@systole/cib';
import type { Context } from './context.ts';
import type { PrimitiveDefinition } from './definition.ts';
import { isMonitor, withImpliedMonitors } from './implied-operations.ts';

/** Clients leave a failing hot standby instance anyway, so its restart can wait until a shared cause has passed. */
const standbyToleranceMs = 10_000;

/** Each run of the engine has its own rule context. */
const checksByRun = new WeakMap<RuleContext, ReadonlyMap<string, string>>();

export function withHealthCheck(
  { cib, ruleContext }: Context,
  definition: PrimitiveDefinition,
  meta: ReadonlyMap<string, string>,
  isPromotable: boolean,
): PrimitiveDefinition {
  if (!meta.has('health-check') || definition.isFenceDevice || definition.isConnection) return definition;
  const checks =
    checksByRun.get(ruleContext) ??
    healthChecks(cib.configuration, (sets) => valuesOf(sets, ruleContext).get('health-check'));
  checksByRun.set(ruleContext, checks);
  const target = checks.get(definition.id);
  if (target === undefined) return definition;
  const toleranceMs = metaAttribute(meta, 'health-check-tolerance');
  const healthCheck = {
    [healthCheckMeta.target]: target,
    [healthCheckMeta.timeoutMs]: String(metaAttribute(meta, 'health-check-timeout')),
    ...(toleranceMs !== undefined && { [healthCheckMeta.toleranceMs]: String(toleranceMs) }),
    ...(metaAttribute(meta, 'hot-standby') && { [healthCheckMeta.toleranceMinMs]: String(standbyToleranceMs) }),
  };
  // Executors of every release hash a monitor's parameters, so a changed check replaces the monitor exactly once.
  const revision = { pairs: [{ name: 'systole_health_check', value: digestOf(healthCheck) }] };
  const operations = withImpliedMonitors(definition, isPromotable).map((one) =>
    isMonitor(one) ? { ...one, source: { ...one.source, parameters: [...one.source.parameters, revision] } } : one,
  );
  return { ...definition, healthCheck, operations };
}
