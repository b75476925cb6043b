/**
 * Applies one recorded operation to its resource: the resulting role, whether it failed, and the consequences of the
 * failure. A resource's entries on a node are read from oldest to newest, each updating the state left by the previous
 * ones. Expired entries are handled in `failure-expiry.ts`, successful and pending ones in `successful-operation.ts`,
 * and failed ones in `failed-operation.ts`.
 *
 * Semantics: unpack_rsc_op() and its callees in Pacemaker's lib/pengine/unpack.c.
 */
import { INFINITY } from '@systole/cib';
import { isProbe } from '../config/operations.ts';
import { addReadScore } from '../read-configuration/allowed-nodes.ts';
import type { DraftInstance, Reader } from '../read-configuration/reader.ts';
import { block, markFailed } from './active-nodes.ts';
import { checkExpiry, readExpired } from './failure-expiry.ts';
import { failureHandling, readFailure, recordFailure } from './failed-operation.ts';
import { canFence } from './fencing.ts';
import { failureOwner } from './history-owner.ts';
import type { HistoryEntry } from '../cluster-state/history.ts';
import { exit, isMaskedProbe, type EffectiveResult, type EntryContext, status } from './entry-context.ts';
import { readPending, updateRole } from './successful-operation.ts';
import { severity } from './on-fail.ts';

const relevant: ReadonlySet<string> = new Set([
  'monitor',
  'start',
  'stop',
  'promote',
  'demote',
  'migrate_to',
  'migrate_from',
  'asyncmon',
]);

/** Reads one entry. Returns `reschedule` if its recurring operation must be scheduled again. */
export function readResult(reader: Reader, context: EntryContext, entry: HistoryEntry): 'reschedule' | undefined {
  const { instance, node } = context;
  if (!relevant.has(entry.operation) || !isValid(entry)) return undefined;
  const effective: EffectiveResult = { entry, status: entry.status, exitCode: entry.exitCode };
  const isExpired = checkExpiry(reader, context, effective);
  const recordedExit = effective.exitCode;
  remap(reader, context, effective, isExpired);
  if (isExpired) {
    const outcome = readExpired(reader, context, effective, recordedExit);
    if (outcome !== 'counts') return outcome === 'reschedule' ? 'reschedule' : undefined;
  }
  if (isMaskedProbe(instance, entry)) {
    readMaskedProbe(reader, context, effective);
    return undefined;
  }
  const owner = failureOwner(instance);
  switch (effective.status) {
    case status.pending:
      readPending(reader, context, effective);
      return undefined;
    case status.done:
      updateRole(reader, context, effective, effective.exitCode);
      return undefined;
    case status.notInstalled: {
      const { onFail, role } = failureHandling(reader, context, entry);
      if (onFail === 'ignore') context.onFail = 'ban';
      addReadScore(reader, owner, node, -INFINITY, 'its agent is not installed here');
      readFailure(reader, context, effective, onFail, role);
      return undefined;
    }
    case status.notConnected:
      if (node.connection?.isManaged === true) markFailed(node.connection);
      break;
    default:
      break;
  }
  readUnexpected(reader, context, effective, owner);
  return undefined;
}

const isValid = ({ status: recorded, exitCode }: HistoryEntry): boolean =>
  recorded >= status.pending &&
  recorded <= status.noSecrets &&
  recorded !== status.cancelled &&
  exitCode >= 0 &&
  exitCode <= 255;

function readUnexpected(reader: Reader, context: EntryContext, effective: EffectiveResult, owner: DraftInstance): void {
  const { instance, node } = context;
  const { entry } = effective;
  const { onFail, role } = failureHandling(reader, context, entry);
  if (onFail === 'ignore' || (onFail === 'restart-container' && entry.operation === 'stop')) {
    updateRole(reader, context, effective, entry.expectedExitCode);
    instance.hasIgnoredFailure = true;
    recordFailure(reader, context, entry);
    if (onFail === 'restart-container' && severity(context.onFail) <= severity('restart')) context.onFail = onFail;
    return;
  }
  readFailure(reader, context, effective, onFail, role);
  if (effective.status === status.hardError) {
    addReadScore(reader, owner, node, -INFINITY, 'it failed here with an error that a restart on this node cannot fix');
  } else if (effective.status === status.fatalError) {
    addReadScore(
      reader,
      owner,
      undefined,
      -INFINITY,
      'it failed with a fatal error that a restart on any node cannot fix',
    );
  }
}

function readMaskedProbe(reader: Reader, context: EntryContext, effective: EffectiveResult): void {
  updateRole(reader, context, effective, effective.entry.expectedExitCode);
  recordFailure(reader, context, effective.entry);
  const owner = failureOwner(context.instance);
  addReadScore(reader, owner, context.node, -INFINITY, 'a probe found that it cannot run here');
}

function remap(reader: Reader, context: EntryContext, effective: EffectiveResult, isExpired: boolean): void {
  const { instance, node } = context;
  const { entry } = effective;
  if (effective.exitCode === exit.degraded || effective.exitCode === exit.degradedPromoted) {
    effective.exitCode = effective.exitCode === exit.degraded ? exit.ok : exit.promoted;
    if (!isExpired && (!node.isShutdown || node.isOnline)) recordFailure(reader, context, entry);
  }
  if (isMaskedProbe(instance, entry) && (effective.status !== status.done || effective.exitCode !== exit.notRunning)) {
    effective.status = status.done;
    effective.exitCode = exit.notRunning;
  }
  if (effective.status === status.noFenceDevice || effective.status === status.noSecrets)
    effective.status = status.hardError;
  if (effective.status !== status.done && effective.status !== status.error) return;

  const isAsExpected = effective.exitCode === entry.expectedExitCode;
  effective.status = isAsExpected ? status.done : status.error;
  const probes = isProbe(entry.operation, entry.intervalMs);
  switch (effective.exitCode) {
    case exit.ok:
      if (probes && entry.expectedExitCode === exit.notRunning) effective.status = status.done;
      break;
    case exit.notRunning:
      if (probes || isAsExpected || !instance.isManaged) {
        effective.status = status.done;
        instance.role = 'Stopped';
        context.onFail = 'ignore';
        instance.wantedRole = 'Unknown';
      }
      break;
    case exit.promoted:
      if (probes) effective.status = status.done;
      if (!isExpired || isAsExpected) instance.role = 'Promoted';
      break;
    case exit.promotedFailed:
      if (!isExpired) instance.role = 'Promoted';
      effective.status = status.error;
      break;
    case exit.notConfigured:
      effective.status = status.fatalError;
      break;
    case exit.notImplemented:
      if (entry.intervalMs > 0) {
        effective.status = status.notSupported;
        break;
      }
      if (!isExpired) blockIfUnrecoverable(reader, context, entry);
      effective.status = status.hardError;
      break;
    case exit.notInstalled:
    case exit.invalidParameter:
    case exit.noPermission:
      if (!isExpired) blockIfUnrecoverable(reader, context, entry);
      effective.status = status.hardError;
      break;
    default:
      if (effective.status === status.done) effective.status = status.error;
  }
}

/** Blocks a resource after a hard stop failure if its node cannot be fenced, because only fencing could recover it. */
function blockIfUnrecoverable(reader: Reader, { instance, node }: EntryContext, entry: HistoryEntry): void {
  if (entry.operation === 'stop' && !canFence(reader, node)) block(instance);
}
