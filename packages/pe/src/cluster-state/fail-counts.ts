/**
 * Fail counts, read from a node's `fail-count-RESOURCE#OPERATION_INTERVAL` attributes. Also determines whether the
 * failures have expired and whether one of them blocks the resource.
 *
 * Semantics: Pacemaker's lib/pengine/failcounts.c.
 */
import {
  addScores,
  operationAttributes,
  type OperationRecord,
  optionValue,
  parseScore,
  resourceIdOf,
} from '@systole/cib';
import { secondsOf, wholeNumber } from '../config/values.ts';
import { isBundled, type PrimitiveInstance, type FailureRecord, type Node } from './nodes-and-instances.ts';
import type { RecordedHistory } from './recorded-history.ts';

const form = /^(fail-count|last-failure)-(.+)#(.+)_(\d+)$/;

/** Indexes a node's failure attributes by resource id, without the instance suffix. */
export function indexFailures(attributes: ReadonlyMap<string, string>): ReadonlyMap<string, readonly FailureRecord[]> {
  const found = new Map<string, Map<string, FailureRecord>>();
  for (const [name, value] of attributes) {
    if (!name.startsWith('fail-count-') && !name.startsWith('last-failure-')) continue;
    const match = form.exec(name);
    if (match === null) continue;
    const [, what, resource, operation, interval] = match as unknown as readonly [
      string,
      string,
      string,
      string,
      string,
    ];
    const base = resourceIdOf(resource);
    const records = found.get(base) ?? new Map<string, FailureRecord>();
    found.set(base, records);
    const suffix = resource.slice(base.length);
    const key = `${suffix}#${operation}_${interval}`;
    const before = records.get(key) ?? { suffix, operation, intervalMs: Number(interval), count: 0, lastFailure: 0 };
    records.set(
      key,
      what === 'fail-count'
        ? { ...before, count: parseScore(value) ?? 0 }
        : { ...before, lastFailure: wholeNumber(value) ?? 0 },
    );
  }
  return new Map([...found].map(([resource, records]) => [resource, [...records.values()]]));
}

export interface FailCount {
  /** At most INFINITY. */
  readonly count: number;
  /** Seconds since the Unix epoch; 0 if there is no failure or its time is unknown. */
  readonly lastFailure: number;
}

export interface FailCountOptions {
  /** Ignore expired failures. */
  readonly isEffective: boolean;
  /**
   * Include the failures of launched resources. In a bundle, only connections that cannot run on another node are
   * included.
   */
  readonly withLaunched?: boolean;
  /** The history record being evaluated. If given, only its own configured operation can block the resource. */
  readonly record?: OperationRecord;
}

/** The parts of the cluster state that fail counts depend on. */
interface FailureSource {
  readonly now: number;
  readonly recorded: RecordedHistory;
}

const noFailure: FailCount = { count: 0, lastFailure: 0 };

export function failCount(
  source: FailureSource,
  instance: PrimitiveInstance,
  node: Node,
  options: FailCountOptions,
): FailCount {
  const name = instance.historyId ?? instance.id;
  const base = resourceIdOf(name);
  let count = 0;
  let lastFailure = 0;
  for (const record of node.failures.get(base) ?? []) {
    if (instance.isUnique && record.suffix !== name.slice(base.length)) continue;
    count = addScores(count, record.count);
    lastFailure = Math.max(lastFailure, record.lastFailure);
  }
  if (count > 0 && options.isEffective && lastFailure > 0) {
    const timeout = effectiveTimeoutMs(source, instance, node, options.record);
    if (timeout > 0 && source.now > lastFailure + secondsOf(timeout)) count = 0;
  }
  if (options.withLaunched === true) {
    for (const launched of instance.launched) {
      if (isBundled(instance) && (!launched.isConnection || launched.allowsNestedRemote)) continue;
      const inner = failCount(source, launched, node, options);
      count += inner.count;
      lastFailure = Math.max(lastFailure, inner.lastFailure);
    }
  }
  if (count === 0) return noFailure;
  return { count, lastFailure };
}

/**
 * `failure-timeout` in milliseconds, or 0 if an operation with `on-fail=block` has failed, because such failures never
 * expire.
 */
export function effectiveTimeoutMs(
  source: FailureSource,
  instance: PrimitiveInstance,
  node: Node,
  record?: OperationRecord,
): number {
  if (instance.failureTimeoutMs === 0 || blocks(source, instance, node, record)) return 0;
  return instance.failureTimeoutMs;
}

function blocks(source: FailureSource, instance: PrimitiveInstance, node: Node, record?: OperationRecord): boolean {
  const name = resourceIdOf(instance.id);
  return instance.operations.some((operation) => {
    if (optionValue(operationAttributes['on-fail'], operation.source.onFail) !== 'block') return false;
    const candidates = record === undefined ? (source.recorded.of(name, node.name)?.operations ?? []) : [record];
    return candidates.some(
      (one) =>
        one.intervalMs === operation.intervalMs &&
        one.operation.toLowerCase() === operation.name.toLowerCase() &&
        (one.id === `${name}_last_failure_0` ||
          (one.id === `${name}_${operation.name}_${operation.intervalMs}` && one.exitCode !== expectedExitCode(one))),
    );
  });
}

/** The expected exit code from the record's transition key (`ACTION:TRANSITION:EXPECTED:ID`); -1 if there is no key. */
export function expectedExitCode({ transitionKey }: OperationRecord): number {
  if (transitionKey === undefined) return -1;
  const second = transitionKey.indexOf(':', transitionKey.indexOf(':') + 1);
  if (second <= 0) return 0;
  const end = transitionKey.indexOf(':', second + 1);
  const code = Number(transitionKey.slice(second + 1, end === -1 ? undefined : end));
  return Number.isInteger(code) ? code : 0;
}
