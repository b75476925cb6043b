/** Resolves one primitive: its template, the attributes that it inherits, and its operations. */
import {
  type AgentName,
  type AttributeSet,
  isAddressAgent,
  isRemoteAgent,
  mergeSets,
  mustRunOnce,
  type Operation,
  operationAttributes,
  type Operations,
  optionValue,
  type Primitive,
  recoveryClass,
  type RecoveryClass,
  type RuleContext,
  type Template,
  traitsOf,
  valuesOf,
} from '@systole/cib';
import type { Context } from './context.ts';
import type { ConfiguredOperation, Definition, PrimitiveDefinition } from './definition.ts';
import { withHealthCheck } from './health-check.ts';
import { withMonitors } from './implied-operations.ts';
import { mayHaveRule } from './parameters.ts';
import { readSettings } from './settings.ts';
import { durationOf, wholeNumber } from './values.ts';

/** What a resource inherits from its ancestors. */
export interface Inheritance {
  /** Nearest ancestor first. */
  readonly metaSets: readonly (readonly AttributeSet[])[];
  readonly parameterSets: Definition['parameterSets'];
  /** Applies to whatever neither an ancestor nor `rsc_defaults` sets. */
  readonly fallback: ReadonlyMap<string, string>;
  readonly isUnique: boolean;
  readonly isPromotable: boolean;
}

const nothing: ReadonlyMap<string, never> = new Map<string, never>();

export const topLevel: Inheritance = {
  metaSets: [],
  parameterSets: [],
  fallback: nothing,
  isUnique: true,
  isPromotable: false,
};

export function effectiveMeta(
  { cib, ruleContext }: Context,
  own: readonly AttributeSet[],
  inherited: Inheritance,
  agent?: AgentName,
): ReadonlyMap<string, string> {
  const meta = new Map<string, string>();
  for (const sets of [own, ...inherited.metaSets, cib.configuration.resourceDefaults])
    mergeSets(sets, agent !== undefined && sets.some(mayHaveRule) ? { ...ruleContext, agent } : ruleContext, meta);
  for (const [name, value] of inherited.fallback) if (!meta.has(name)) meta.set(name, value);
  return meta.size === 0 ? nothing : meta;
}

/** Merges a template into a primitive. Later sets take precedence, so the primitive's own come last. */
export function withTemplate(primitive: Primitive, template: Template, context: RuleContext): Primitive {
  const own = resolveOperations(primitive.operations, context);
  const replaced = new Set(own.map(purposeOf));
  const kept = resolveOperations(template.operations, context).filter((one) => !replaced.has(purposeOf(one)));
  return {
    ...primitive,
    agent: template.agent,
    meta: [...template.meta, ...primitive.meta],
    parameters: [...template.parameters, ...primitive.parameters],
    utilization: [...template.utilization, ...primitive.utilization],
    operations: { list: [...own, ...kept] },
  };
}

const purposeOf = ({ name, role }: Operation): string =>
  role === 'Promoted' || role === 'Stopped' ? `${name} ${role}` : name;

function resolveOperations({ idRef, list }: Operations, { references }: RuleContext): readonly Operation[] {
  const all = idRef === undefined ? list : [...(references.operations(idRef)?.list ?? []), ...list];
  if (all.every((one) => one.idRef === undefined)) return all;
  return all.flatMap((one) => (one.idRef === undefined ? one : (references.operation(one.idRef) ?? [])));
}

export function definePrimitive(
  context: Context,
  primitive: Primitive,
  agent: AgentName,
  inherited: Inheritance,
  ownClass: RecoveryClass = recoveryClass(context.cib.configuration, primitive.id),
): PrimitiveDefinition {
  const { options, ruleContext } = context;
  const { id, parameters } = primitive;
  const meta = effectiveMeta(context, primitive.meta, inherited, agent);
  const launcherId = meta.get('container') === id ? undefined : meta.get('container');
  const isFenceDevice = agent.class.toLowerCase() === 'stonith';
  const isConnection = isRemoteAgent(agent);
  const isAddress = isAddressAgent(agent);
  const recovery = isFenceDevice || isConnection ? 'exclusive' : ownClass;
  const isRemoteConnection = isConnection && launcherId === undefined;
  const traits = {
    isUnique: inherited.isUnique,
    isPromotable: inherited.isPromotable,
    recoveryClass: recovery,
    isFenceDevice,
    isConnection,
    isAddress,
    isUnsafeToRetry: inherited.isPromotable && traitsOf(agent).isUnsafeToRetry === true,
    migratesByDefault:
      isRemoteConnection || (isAddress && !mustRunOnce(recovery) && parameters.every(({ rule }) => !rule)),
  };
  const definition: PrimitiveDefinition = {
    kind: 'primitive',
    id,
    settings: readSettings(meta, traits, options),
    parameterSets: [parameters, ...inherited.parameterSets],
    agent,
    template: primitive.template,
    operations: resolveOperations(primitive.operations, ruleContext).map((one) => defineOperation(one, ruleContext)),
    utilization: readUtilization([primitive.utilization], ruleContext),
    isFenceDevice,
    isConnection,
    reconnectIntervalMs: isConnection ? durationOf(valuesOf(parameters, ruleContext).get('reconnect_interval')) : 0,
    launcherId,
  };
  const { isPromotable } = inherited;
  return withMonitors(context, withHealthCheck(context, definition, meta, isPromotable), isPromotable);
}

function defineOperation(source: Operation, context: RuleContext): ConfiguredOperation {
  const written = source.meta.length === 0 ? undefined : valuesOf(source.meta, context).get('enabled');
  const isEnabled = source.enabled ?? optionValue(operationAttributes.enabled, written);
  return { id: source.id, name: source.name, intervalMs: durationOf(source.interval), isEnabled, source };
}

/** Earlier lists take precedence. An amount that is not an integer counts as 0. */
export function readUtilization(
  lists: readonly (readonly AttributeSet[])[],
  context: RuleContext,
): ReadonlyMap<string, number> {
  if (lists.every((sets) => sets.length === 0)) return nothing;
  const values = new Map<string, string>();
  for (const sets of lists) mergeSets(sets, context, values);
  return new Map(Array.from(values, ([name, amount]) => [name, wholeNumber(amount) ?? 0]));
}

export const isNotifyAgent = (agent: AgentName | undefined): boolean => traitsOf(agent).feature === 'notify';
