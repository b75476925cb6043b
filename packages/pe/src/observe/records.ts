/** Interprets single operation records, and puts the records of one node in order. */
import { type OperationRecord, startCallsName, transitionsBetween } from '@systole/cib';
import { executionStatus, exitCode as exit } from '@systole/kernel';
import type { InstanceRole } from './cluster-state.ts';

export const isPending = ({ status }: OperationRecord): boolean => status === executionStatus.pending;

export const isProbe = ({ operation, intervalMs }: OperationRecord): boolean =>
  operation === 'monitor' && intervalMs === 0;

export const isFailureRecord = ({ id }: OperationRecord): boolean => id.endsWith('_last_failure_0');

export const isSameOperation = (a: OperationRecord, b: OperationRecord): boolean =>
  a.operation === b.operation && a.intervalMs === b.intervalMs;

/** The agent's exit code, with a degraded service counted as a working one; undefined if the agent did not exit. */
export function verdictOf({ status, exitCode }: OperationRecord): number | undefined {
  if (status !== executionStatus.done && status !== executionStatus.error) return undefined;
  if (exitCode === exit.degraded) return exit.ok;
  return exitCode === exit.degradedPromoted ? exit.promoted : exitCode;
}

/** The exit code that the DC expected: -1 without a transition key, and 0 if the key is malformed. */
export function expectedExitCode({ transitionKey }: OperationRecord): number {
  if (transitionKey === undefined) return -1;
  return Number(/^-?\d+:-?\d+:(-?\d+):/.exec(transitionKey)?.[1] ?? 0);
}

/** Software that is not installed or set up on a node cannot be running there. */
export function findsNothingInstalled(record: OperationRecord): boolean {
  const verdict = verdictOf(record);
  return (
    isProbe(record) &&
    (record.status === executionStatus.notInstalled || verdict === exit.installed || verdict === exit.arguments)
  );
}

/** A probe is a question, so any clear answer is a success, whatever was expected. */
export function hasSucceeded(record: OperationRecord): boolean {
  const verdict = verdictOf(record);
  const isClear = verdict === exit.ok || verdict === exit.notRunning || verdict === exit.promoted;
  if (!isClear || isProbe(record)) return isClear;
  const expected = expectedExitCode(record);
  return expected < 0 || verdict === expected;
}

/** The role that each operation leads to. */
export const roleAfter: ReadonlyMap<string, InstanceRole> = new Map([
  ['start', 'Started'],
  ['stop', 'Stopped'],
  ['promote', 'Promoted'],
  ['demote', 'Unpromoted'],
  ['migrate_to', 'Started'],
  ['migrate_from', 'Started'],
]);

/** Cancelled operations, notifications, reloads and custom operations say nothing about a resource's state. */
export const describesState = ({ operation, status }: OperationRecord): boolean =>
  status !== executionStatus.cancelled &&
  (operation === 'monitor' || operation === 'asyncmon' || roleAfter.has(operation));

/** All runs of a recurring operation share a call id. If their times are equal too, the failure is assumed to be last. */
const byCompletion = (a: OperationRecord, b: OperationRecord): number =>
  a.callId - b.callId ||
  (a.lastChange ?? 0) - (b.lastChange ?? 0) ||
  Number(isFailureRecord(a)) - Number(isFailureRecord(b));

/** Oldest first. A pending record has no call id; it comes last, unless a later transition has overtaken it. */
export function chronological(records: readonly OperationRecord[]): readonly OperationRecord[] {
  const isSorted = records.every(
    (record, index) => record.callId > (index === 0 ? -1 : (records[index - 1]?.callId ?? 0)),
  );
  if (isSorted) return records;
  const sorted = records.filter(({ callId }) => callId >= 0).sort(byCompletion);
  for (const pending of records.filter(({ callId }) => callId < 0)) {
    const overtaken = sorted.findIndex((other) => (transitionsBetween(other, pending) ?? 0) > 0);
    sorted.splice(overtaken < 0 ? sorted.length : overtaken, 0, pending);
  }
  return sorted;
}

/** The call id of the start that began this run of the resource, and the node's highest call id when that start completed. */
export function startCallsOf({
  other,
}: OperationRecord): { readonly began: number; readonly ended: number } | undefined {
  const [, began, ended] = /^(\d+)-(\d+)$/.exec(other?.[startCallsName] ?? '') ?? [];
  return began === undefined ? undefined : { began: Number(began), ended: Number(ended) };
}

/** When the operation ended, in seconds since the Unix epoch. */
export const endOf = ({ lastChange = 0, execMs = 0 }: Partial<OperationRecord>): number =>
  lastChange + Math.floor(execMs / 1000);
