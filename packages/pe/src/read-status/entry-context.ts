/**
 * The context for reading one resource's history entries on one node, and the exit and status codes that those entries
 * use.
 */
import { isProbe } from '../config/operations.ts';
import { type DraftNode, type DraftPrimitive, isBundledDraft } from '../read-configuration/reader.ts';
import type { HistoryEntry } from '../cluster-state/history.ts';
import type { OnFail } from './on-fail.ts';

/** The OCF exit codes that the policy engine interprets. */
export const exit = {
  ok: 0,
  invalidParameter: 2,
  notImplemented: 3,
  noPermission: 4,
  notInstalled: 5,
  notConfigured: 6,
  notRunning: 7,
  promoted: 8,
  promotedFailed: 9,
  degraded: 190,
  degradedPromoted: 191,
} as const;

/** The execution status of an operation, as recorded by the executor. */
export const status = {
  unknown: -2,
  pending: -1,
  done: 0,
  cancelled: 1,
  timedOut: 2,
  notSupported: 3,
  error: 4,
  /** Do not retry on this node. */
  hardError: 5,
  /** Do not retry on any node. */
  fatalError: 6,
  notInstalled: 7,
  notConnected: 8,
  invalid: 9,
  noFenceDevice: 10,
  noSecrets: 11,
} as const;

/** The state accumulated from the entries read so far, for one resource on one node. */
export interface EntryContext {
  readonly instance: DraftPrimitive;
  readonly node: DraftNode;
  /** The latest failure that has not been cleared. */
  lastFailure?: HistoryEntry;
  /** The most severe `on-fail` action that applies. */
  onFail: OnFail;
}

/** A history entry with its effective result, remapped according to the operation and the expected exit code. */
export interface EffectiveResult {
  readonly entry: HistoryEntry;
  status: number;
  exitCode: number;
}

/**
 * Whether a probe failed because the agent is missing or its parameters are invalid on the node. Outside bundles, such
 * a probe counts as "not running".
 */
export function isMaskedProbe(instance: DraftPrimitive, entry: HistoryEntry): boolean {
  return (
    isProbe(entry.operation, entry.intervalMs) &&
    !isBundledDraft(instance) &&
    (entry.exitCode === exit.notInstalled ||
      entry.exitCode === exit.invalidParameter ||
      entry.status === status.notInstalled)
  );
}
