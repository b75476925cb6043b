/**
 * Failure expiry: whether an entry is older than `failure-timeout`, whether the fail count must be cleared, and what an
 * expired failure still implies.
 *
 * Semantics: Pacemaker's check_operation_expiry() and pe__failure_expired() (lib/pengine/unpack.c).
 */
import { mayHaveArrived, readFailedSending } from './migrations.ts';
import { isProbe } from '../config/operations.ts';
import { parametersOn } from '../cluster-state/parameters.ts';
import { secondsOf } from '../config/values.ts';
import { needsHostName } from '../read-configuration/bundle.ts';
import {
  type DraftNode,
  type DraftPrimitive,
  findNode,
  noteRecheck,
  type Reader,
} from '../read-configuration/reader.ts';
import { isActiveRole } from '../cluster-state/nodes-and-instances.ts';
import { compareDigests } from '../cluster-state/digests.ts';
import { effectiveTimeoutMs, failCount } from '../cluster-state/fail-counts.ts';
import type { HistoryEntry } from '../cluster-state/history.ts';
import { exit, isMaskedProbe, type EffectiveResult, type EntryContext, status } from './entry-context.ts';

/** Whether the entry is older than `failure-timeout`. Also demands that the fail count be cleared when that is due. */
export function checkExpiry(reader: Reader, { instance, node }: EntryContext, { entry }: EffectiveResult): boolean {
  const { record } = entry;
  if (entry.status === status.notInstalled) return false;
  const isLastFailure = record.id.endsWith('_last_failure_0');
  const timeout = secondsOf(instance.failureTimeoutMs);
  let isExpired = false;
  let unexpired = 0;
  if (timeout > 0 && record.lastChange !== undefined) {
    // The DC corrects `last-failure` if a clock was ahead, but not the entry.
    const { lastFailure } = failCount(reader, instance, node, { isEffective: false, record });
    const at = isLastFailure && lastFailure > 0 ? Math.min(record.lastChange, lastFailure) : record.lastChange;
    isExpired = reader.now >= at + timeout && !waitsForFencing(reader, instance, entry);
    const effective = failCount(reader, instance, node, { isEffective: true, record });
    unexpired = effective.count;
    // After a failure with `on-fail=block`, none of this resource's failures expire.
    if (effective.count > 0 && effectiveTimeoutMs(reader, instance, node, record) === 0) instance.failureTimeoutMs = 0;
    const expiry = effective.lastFailure + timeout + 1;
    if (unexpired > 0 && reader.now < expiry) noteRecheck(reader, expiry, `the failures of ${instance.id} expire`);
  }
  let reason: string | undefined;
  if (isExpired) {
    if (failCount(reader, instance, node, { isEffective: false, record }).count > 0) {
      if (unexpired === 0) reason = 'it expired';
      else isExpired = false;
    } else if (isLastFailure && instance.reconnectMs > 0) {
      reason = 'reconnect interval is set';
    }
  }
  if (!isExpired && isLastFailure && hasOtherParameters(reader, instance, node, entry)) {
    reason = 'resource parameters have changed';
  }
  if (reason !== undefined) {
    const remote =
      reader.options.isFencingEnabled && instance.reconnectMs > 0 ? findNode(reader, instance.id) : undefined;
    reader.demands.push({
      type: 'clearFailCount',
      instance,
      node,
      reason,
      ...(remote === undefined ? {} : { afterFencing: remote }),
    });
  }
  return isExpired && !isPlainProbe(entry);
}

const plainResults: readonly number[] = [exit.ok, exit.notRunning, exit.promoted, exit.degraded, exit.degradedPromoted];

const isPlainProbe = ({ operation, intervalMs, exitCode }: HistoryEntry): boolean =>
  isProbe(operation, intervalMs) && plainResults.includes(exitCode);

/** With a reconnect interval, a connection's monitor failure does not expire until its node has been fenced. */
function waitsForFencing(reader: Reader, instance: DraftPrimitive, entry: HistoryEntry): boolean {
  if (instance.reconnectMs === 0 || !reader.options.isFencingEnabled) return false;
  if (entry.intervalMs === 0 || entry.operation !== 'monitor') return false;
  return findNode(reader, instance.id)?.wasFenced === false;
}

function hasOtherParameters(reader: Reader, instance: DraftPrimitive, node: DraftNode, entry: HistoryEntry): boolean {
  if (entry.operation !== 'start' && entry.operation !== 'monitor') return false;
  if (instance.isConnection && needsHostName(parametersOn(reader, instance, undefined))) {
    reader.postponedChecks.push({ instance, node, entry });
    return false;
  }
  const comparison = compareDigests(reader, instance, node, entry.record);
  return comparison === 'restart' || comparison === 'reload';
}

export function readExpired(
  reader: Reader,
  context: EntryContext,
  result: EffectiveResult,
  recordedExit: number,
): 'ignored' | 'reschedule' | 'counts' {
  const { instance, node } = context;
  const { entry } = result;
  if (isMaskedProbe(instance, entry) && recordedExit !== entry.expectedExitCode) {
    if (!isActiveRole(instance.role)) instance.role = 'Unknown';
    return 'ignored';
  }
  if (result.exitCode === entry.expectedExitCode) return 'counts';
  // Expiry does not stop anything: a resource whose start or stop failed may still be running. If it cannot be probed,
  // treat it as active, so that it is stopped or its node is fenced first. Pacemaker treats it as stopped, and starts a
  // second copy once its node has left.
  const mayRun = entry.operation === 'start' || entry.operation === 'stop';
  if (mayRun && !isActiveRole(instance.role) && !willBeProbed(reader, instance, node)) {
    instance.role = 'Started';
    if (context.onFail === 'ignore') context.onFail = 'restart';
  }
  // Likewise, after an expired `migrate_to` failure the resource may still be running on the target.
  if (entry.operation === 'migrate_to' && mayHaveArrived(reader, instance, entry.record))
    readFailedSending(reader, instance, node, entry.record);
  if (entry.intervalMs === 0) return 'ignored';
  return node.isOnline && !node.isUnclean ? 'reschedule' : 'counts';
}

/**
 * Whether the resource is certain to be probed on the node if its state is unknown. `actions/probes.ts` has the
 * exceptions.
 */
function willBeProbed(reader: Reader, instance: DraftPrimitive, node: DraftNode): boolean {
  const isHealthy = node.isOnline && !node.isUnclean && !node.isShutdown;
  if (!isHealthy || node.kind === 'guest' || !node.allowsProbes || !reader.options.probes) return false;
  if (instance.isRemoved || instance.launcher !== undefined) return false;
  return reader.cib.configuration.constraints.every((one) => !('discovery' in one) || one.discovery === 'always');
}
