/**
 * Applies a failed operation: its `on-fail` action, the role that the resource is assumed to be in, and the nodes that
 * it is banned from.
 *
 * Semantics: Pacemaker's unpack_rsc_op_failure() (lib/pengine/unpack.c).
 */
import { INFINITY } from '@systole/cib';
import { findOperation, isProbe } from '../config/operations.ts';
import { addReadScore, banEverywhere } from '../read-configuration/allowed-nodes.ts';
import type { Reader } from '../read-configuration/reader.ts';
import { type InstanceRole, isActiveRole, rank } from '../cluster-state/nodes-and-instances.ts';
import { setActive } from './active-nodes.ts';
import { failureOwner } from './history-owner.ts';
import type { HistoryEntry } from '../cluster-state/history.ts';
import { readFailedArrival, readFailedSending } from './migrations.ts';
import { exit, type EffectiveResult, type EntryContext } from './entry-context.ts';
import { metaOf } from '../cluster-state/operation-meta.ts';
import { type OnFail, onFailOf, roleAfterFailure, severity } from './on-fail.ts';

export interface Handling {
  readonly onFail: OnFail;
  readonly role: InstanceRole;
}

export function failureHandling(reader: Reader, { instance, node }: EntryContext, entry: HistoryEntry): Handling {
  const config = findOperation(instance.operations, entry.operation, entry.intervalMs);
  const meta = metaOf(reader, instance, node, entry.operation, entry.intervalMs, config);
  const owner = {
    isManaged: instance.isManaged,
    isConnection: instance.isConnection,
    isRemoteConnection: instance.isConnection && instance.launcher === undefined,
    ...(instance.launcher === undefined ? {} : { launcher: instance.launcher }),
  };
  const onFail = onFailOf(
    owner,
    reader.options.isFencingEnabled,
    entry.operation,
    entry.intervalMs,
    meta.get('on-fail'),
  );
  return { onFail, role: roleAfterFailure(entry.operation, onFail, instance.reconnectMs) };
}

export function readFailure(
  reader: Reader,
  context: EntryContext,
  effective: EffectiveResult,
  onFail: OnFail,
  role: InstanceRole,
): void {
  const { instance, node } = context;
  const { entry } = effective;
  context.lastFailure = entry;
  const isKnownAbsence = !reader.options.isSymmetric && effective.exitCode === exit.notInstalled;
  if (!isKnownAbsence) recordFailure(reader, context, entry);
  if (severity(context.onFail) < severity(onFail)) context.onFail = onFail;
  switch (entry.operation) {
    case 'stop':
      addReadScore(reader, instance, node, -INFINITY, 'its stop failed here');
      break;
    case 'migrate_to':
      readFailedSending(reader, instance, node, entry.record);
      break;
    case 'migrate_from':
      readFailedArrival(reader, instance, node, entry.record);
      break;
    case 'promote':
      instance.role = 'Promoted';
      break;
    case 'demote':
      readFailedDemotion(context, effective, onFail);
      break;
    default:
      break;
  }
  if (isProbe(entry.operation, entry.intervalMs) && effective.exitCode === exit.notInstalled) instance.role = 'Stopped';
  else if (!isActiveRole(instance.role)) setActive(instance);
  if (role !== 'Started' && rank(instance.wantedRole) < rank(role)) instance.wantedRole = role;
  if (role === 'Stopped') {
    const owner = failureOwner(instance);
    const isShared = owner.kind === 'clone' && !owner.isUnique;
    banEverywhere(reader, isShared ? owner : instance, 'it failed, and on-fail keeps it stopped');
  }
}

function readFailedDemotion({ instance }: EntryContext, effective: EffectiveResult, onFail: OnFail): void {
  if (onFail === 'block') {
    instance.role = 'Promoted';
    instance.wantedRole = 'Stopped';
  } else {
    // Treating it as still promoted would repeat the demotion forever. It is stopped anyway before another instance is
    // promoted.
    instance.role = effective.exitCode === exit.notRunning ? 'Stopped' : 'Unpromoted';
  }
}

export function recordFailure(reader: Reader, { instance, node }: EntryContext, entry: HistoryEntry): void {
  if (!node.isOnline) return;
  const keys = reader.failedKeys.get(node) ?? new Set<string>();
  reader.failedKeys.set(node, keys);
  if (keys.has(entry.key)) return;
  keys.add(entry.key);
  reader.failedOperations.push({ instance, node, entry });
}
