/**
 * Resolves an operation's timeout, start delay and other meta attributes from the operation, its attribute sets and the
 * operation defaults.
 *
 * Semantics: Pacemaker's pcmk__unpack_action_meta() and related functions (lib/pengine/pe_actions.c).
 */
import {
  mergeSets,
  type Operation,
  operationAttributes,
  optionValue,
  parseDateTime,
  type RuleContext,
} from '@systole/cib';
import { findOperation, isProbe, isPromotedMonitor, type OperationConfig } from '../config/operations.ts';
import { durationOf } from '../config/values.ts';
import type { PrimitiveInstance, Node } from './nodes-and-instances.ts';
import { parametersOn, type ParameterSource } from './parameters.ts';

/** The timeout used when none is configured. */
export const defaultTimeoutMs = optionValue(operationAttributes.timeout, undefined);
const largestMs = 2 ** 31 - 1;

/**
 * The meta attributes of an operation, from its own attributes, its sets and the defaults. `timeout` is always present;
 * it, `interval` and `start-delay` are in milliseconds. `on-fail` is removed if it is invalid for the operation. The
 * caller passes `config` because monitors for two roles can have the same name and interval.
 */
export function metaOf(
  source: ParameterSource,
  owner: PrimitiveInstance,
  node: Node | undefined,
  name: string,
  intervalMs: number,
  config: OperationConfig | undefined,
): ReadonlyMap<string, string> {
  const meta = new Map<string, string>();
  const context: RuleContext = { ...source.ruleContext, agent: owner.agent, operation: { name, intervalMs } };
  if (config !== undefined) {
    mergeSets(config.source.meta, context, meta);
    setWritten(config.source, meta);
  }
  if (isProbe(name, intervalMs) && !meta.has('timeout')) {
    const timeout = mostFrequentMonitor(owner.operations)?.source.timeout;
    if (timeout !== undefined) meta.set('timeout', timeout);
  }
  mergeSets(source.cib.configuration.operationDefaults, context, meta);
  meta.delete('id');
  if (intervalMs > 0) meta.set('interval', String(intervalMs));
  else meta.delete('interval');
  if (owner.isFenceDevice && (name === 'start' || isProbe(name, intervalMs))) {
    const timeout = parametersOn(source, owner, node).get('pcmk_monitor_timeout');
    if (timeout !== undefined) meta.set('timeout', timeout);
  }
  const timeoutMs = durationOf(meta.get('timeout'));
  meta.set('timeout', String(timeoutMs > 0 ? Math.min(timeoutMs, largestMs) : defaultTimeoutMs));
  checkOnFail(owner, name, config, meta);
  setStartDelay(source, intervalMs, meta);
  return meta;
}

/** Copies the attributes set directly on the operation, under their XML names. */
function setWritten(operation: Operation, meta: Map<string, string>): void {
  const set = (name: string, value: string | boolean | undefined): void => {
    if (value !== undefined) meta.set(name, String(value));
  };
  set('name', operation.name);
  set('interval', operation.interval);
  set('timeout', operation.timeout);
  set('start-delay', operation.startDelay);
  set('interval-origin', operation.intervalOrigin);
  set('on-fail', operation.onFail);
  set('enabled', operation.enabled);
  set('record-pending', operation.recordPending);
  set('role', operation.role);
  set('requires', operation.requires);
  set('description', operation.description);
}

function mostFrequentMonitor(operations: readonly OperationConfig[]): OperationConfig | undefined {
  let best: OperationConfig | undefined;
  for (const one of operations) {
    if (one.name !== 'monitor' || one.intervalMs === 0 || !one.isEnabled) continue;
    if (best === undefined || one.intervalMs < best.intervalMs) best = one;
  }
  return best;
}

const parseOnFail = (text: string | undefined): string | undefined => optionValue(operationAttributes['on-fail'], text);

const notForStop: ReadonlySet<string> = new Set(['standby', 'demote', 'stop']);

/**
 * Removes an `on-fail` value that is invalid for the operation. `demote` inherits `on-fail` from the promoted role's
 * monitor.
 */
function checkOnFail(
  owner: PrimitiveInstance,
  name: string,
  config: OperationConfig | undefined,
  meta: Map<string, string>,
): void {
  const value = parseOnFail(meta.get('on-fail'));
  if (name === 'stop' && value !== undefined && notForStop.has(value)) {
    meta.delete('on-fail');
  } else if (name === 'demote' && value === undefined) {
    for (const one of owner.operations) {
      const onFail = one.source.onFail;
      if (onFail !== undefined && parseOnFail(onFail) !== 'demote' && isPromotedMonitor(one))
        meta.set('on-fail', onFail);
    }
  } else if (name === 'lrm_delete') {
    meta.set('on-fail', 'ignore');
  } else if (value === 'demote') {
    const isAllowed =
      config?.name === 'promote' ||
      (config?.name === 'monitor' && config.intervalMs > 0 && config.source.role === 'Promoted');
    if (!isAllowed) meta.delete('on-fail');
  }
}

/**
 * Sets `start-delay` as configured or, with `interval-origin`, so that the operation runs a whole number of intervals
 * after the origin.
 */
function setStartDelay(source: ParameterSource, intervalMs: number, meta: Map<string, string>): void {
  const delay = meta.get('start-delay');
  const origin = meta.get('interval-origin');
  if (delay !== undefined) {
    meta.set('start-delay', String(Math.min(durationOf(delay), largestMs)));
  } else if (origin !== undefined && intervalMs > 0) {
    const from = parseDateTime(origin, source.ruleContext.timeZone ?? 'UTC');
    if (from === undefined) return;
    const interval = Math.max(1, Math.round(intervalMs / 1000));
    const since = (source.ruleContext.now - from) % interval;
    meta.set('start-delay', String(((since <= 0 ? 0 : interval) - since) * 1000));
  }
}

/** The configured or default timeout of an operation, on any node. */
export const operationTimeoutMs = (
  source: ParameterSource,
  owner: PrimitiveInstance,
  name: string,
  intervalMs: number,
): number =>
  Number(
    metaOf(source, owner, undefined, name, intervalMs, findOperation(owner.operations, name, intervalMs)).get(
      'timeout',
    ),
  );
