/** Resolves the attributes of an operation from its definition, related operations and `op_defaults`. */
import { mergeSets, operationAttributes, optionValue, type OptionValue } from '@systole/cib';
import type { Context, RuleNode } from './context.ts';
import type { ConfiguredOperation, PrimitiveDefinition } from './definition.ts';
import { recommendedTimeoutMs } from './implied-operations.ts';
import { mayHaveRule, parametersOn } from './parameters.ts';

export interface OperationName {
  readonly name: string;
  readonly intervalMs: number;
}

export interface OperationAttributes {
  readonly configured: ConfiguredOperation | undefined;
  /** All attributes under their configured names. */
  readonly values: ReadonlyMap<string, string>;
  readonly timeoutMs: number;
  readonly onFail: OnFail;
}

type OnFail = OptionValue<(typeof operationAttributes)['on-fail']>;

/** The longest delay that a timer accepts. */
const timeoutMaxMs = 2 ** 31 - 1;

export function findOperation(
  { operations }: PrimitiveDefinition,
  { name, intervalMs }: OperationName,
  includesDisabled = false,
): ConfiguredOperation | undefined {
  const named = (wanted: string): ConfiguredOperation | undefined =>
    operations.find(
      (one) =>
        one.intervalMs === intervalMs && one.name.toLowerCase() === wanted && (one.isEnabled || includesDisabled),
    );
  return named(name.toLowerCase()) ?? (name.startsWith('migrate_') ? named('migrate') : undefined);
}

export function resolveOperation(
  context: Context,
  definition: PrimitiveDefinition,
  operation: OperationName,
  node: RuleNode | undefined,
): OperationAttributes {
  const configured = findOperation(definition, operation) ?? findOperation(definition, operation, true);
  const defaults = context.cib.configuration.operationDefaults;
  const sets = configured?.source.meta ?? [];
  const rules =
    defaults.some(mayHaveRule) || sets.some(mayHaveRule)
      ? { ...context.ruleContext, agent: definition.agent, operation, ...(node && { nodeAttributes: node.attributes }) }
      : context.ruleContext;
  const values = writtenAttributes(configured);
  mergeSets(sets, rules, values);
  const ownTimeout = values.get('timeout');
  mergeSets(defaults, rules, values);

  const isProbe = operation.name === 'monitor' && operation.intervalMs === 0;
  // Starting or probing a fence device runs its monitor.
  const checksDevice = definition.isFenceDevice && (isProbe || operation.name === 'start');
  const timeout =
    (checksDevice ? parametersOn(context, { definition }, node).get('pcmk_monitor_timeout') : undefined) ??
    ownTimeout ??
    (isProbe ? mostFrequentMonitor(definition)?.source.timeout : undefined) ??
    values.get('timeout');

  const onFail = values.get('on-fail') ?? (operation.name === 'demote' ? onFailOfPromoted(definition) : undefined);
  if (onFail !== undefined && isPossible(parseOnFail(onFail), operation, configured)) values.set('on-fail', onFail);
  else values.delete('on-fail');
  const timeoutMs = parseTimeout(
    timeout ?? recommendedTimeoutMs(context, definition, operation)?.toString().concat('ms'),
  );
  return { configured, values, timeoutMs, onFail: parseOnFail(values.get('on-fail')) };
}

export const operationTimeoutMs = (
  context: Context,
  { definition }: { readonly definition: PrimitiveDefinition },
  name: string,
  intervalMs: number,
): number => resolveOperation(context, definition, { name, intervalMs }, undefined).timeoutMs;

function writtenAttributes(configured: ConfiguredOperation | undefined): Map<string, string> {
  const values = new Map<string, string>();
  if (configured === undefined) return values;
  const { source } = configured;
  const add = (name: string, value: string | boolean | undefined): void => {
    if (value !== undefined) values.set(name, String(value));
  };
  add('name', source.name);
  add('timeout', source.timeout);
  add('role', source.role);
  add('on-fail', source.onFail);
  add('enabled', source.enabled);
  add('record-pending', source.recordPending);
  add('start-delay', source.startDelay);
  add('interval-origin', source.intervalOrigin);
  add('description', source.description);
  add('requires', source.requires);
  return values;
}

function parseTimeout(text: string | undefined): number {
  const timeoutMs = optionValue(operationAttributes.timeout, text);
  return timeoutMs > 0 ? Math.min(timeoutMs, timeoutMaxMs) : optionValue(operationAttributes.timeout, undefined);
}

const parseOnFail = (text: string | undefined): OnFail => optionValue(operationAttributes['on-fail'], text);

const isMonitor = ({ name, intervalMs, isEnabled }: ConfiguredOperation): boolean =>
  name === 'monitor' && intervalMs > 0 && isEnabled;

function mostFrequentMonitor({ operations }: PrimitiveDefinition): ConfiguredOperation | undefined {
  let best: ConfiguredOperation | undefined;
  for (const one of operations) if (isMonitor(one) && one.intervalMs < (best?.intervalMs ?? Infinity)) best = one;
  return best;
}

const watchesPromoted = (operation: ConfiguredOperation): boolean =>
  isMonitor(operation) && operation.source.role === 'Promoted';

/** A failed demote leaves a broken promoted instance, which the operator has already specified a response to. */
const onFailOfPromoted = ({ operations }: PrimitiveDefinition): string | undefined =>
  operations.findLast((one) => watchesPromoted(one) && one.source.onFail !== undefined)?.source.onFail;

/** Only a promoted instance can be demoted, and a failed stop cannot be handled by anything that needs a stop. */
function isPossible(onFail: OnFail, { name }: OperationName, configured: ConfiguredOperation | undefined): boolean {
  if (onFail === 'demote') return name === 'promote' || (configured !== undefined && watchesPromoted(configured));
  return name !== 'stop' || (onFail !== 'stop' && onFail !== 'standby');
}
