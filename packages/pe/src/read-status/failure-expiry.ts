/**
 * Failures that are too old to count: whether an entry has outlived `failure-timeout`, whether the fail count is to be
 * cleared, and what an old failure still says.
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
import { exit, isMaskedProbe, type Judged, type EntryContext, status } from './entry-context.ts';

/** Whether the entry is older than `failure-timeout`; asks for the fail count to be cleared where that is due. */
export function checkExpiry(reader: Reader, { instance, node }: EntryContext, { entry }: Judged): boolean {
  const { record } = entry;
  if (entry.status === status.notInstalled) return false;
  const isLastFailure = record.id.endsWith('_last_failure_0');
  const timeout = secondsOf(instance.failureTimeoutMs);
  let isExpired = false;
  let unexpired = 0;
  if (timeout > 0 && record.lastChange !== undefined) {
    isExpired = reader.now >= record.lastChange + timeout && !waitsForFencing(reader, instance, entry);
    const effective = failCount(reader, instance, node, { isEffective: true, record });
    unexpired = effective.count;
    // Once a failure that blocks is seen, nothing of this resource expires.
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

/** With a reconnect interval the failure of a connection's monitor is kept until its node has been fenced. */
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
  judged: Judged,
  recordedExit: number,
): 'ignored' | 'reschedule' | 'counts' {
  const { instance, node } = context;
  const { entry } = judged;
  if (isMaskedProbe(instance, entry) && recordedExit !== entry.expectedExitCode) {
    if (!isActiveRole(instance.role)) instance.role = 'Unknown';
    return 'ignored';
  }
  if (judged.exitCode === entry.expectedExitCode) return 'counts';
  // Time makes a failure old, it does not stop anything: what failed to start or to stop may run. It is looked for where
  // that is possible. Elsewhere Pacemaker takes it for stopped, and starts a second copy once its node has left (law S1,
  // seed 70303); here it is stopped first, or its node fenced.
  const mayRun = entry.operation === 'start' || entry.operation === 'stop';
  if (mayRun && !isActiveRole(instance.role) && !willBeProbed(reader, instance, node)) {
    instance.role = 'Started';
    if (context.onFail === 'ignore') context.onFail = 'restart';
  }
  // Nor does time bring back what may have arrived elsewhere (simulator, with migrations, seed 720).
  if (entry.operation === 'migrate_to' && mayHaveArrived(reader, instance, entry.record))
    readFailedSending(reader, instance, node, entry.record);
  if (entry.intervalMs === 0) return 'ignored';
  return node.isOnline && !node.isUnclean ? 'reschedule' : 'counts';
}

/** Whether what is unknown on a node is probed there, for certain; see `actions/probes.ts` for who is not. */
function willBeProbed(reader: Reader, instance: DraftPrimitive, node: DraftNode): boolean {
  const isWell = node.isOnline && !node.isUnclean && !node.isShutdown;
  if (!isWell || node.kind === 'guest' || !node.allowsProbes || !reader.options.probes) return false;
  if (instance.isRemoved || instance.launcher !== undefined) return false;
  return reader.cib.configuration.constraints.every((one) => !('discovery' in one) || one.discovery === 'always');
}
