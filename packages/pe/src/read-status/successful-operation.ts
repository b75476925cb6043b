/**
 * Applies successful and pending operations: the resulting role, and whether an earlier failure is cleared.
 *
 * Semantics: Pacemaker's update_resource_state() and the pending case of unpack_rsc_op() (lib/pengine/unpack.c).
 */
import { isProbe } from '../config/operations.ts';
import { findNode, type Reader } from '../read-configuration/reader.ts';
import { isActiveRole } from '../cluster-state/nodes-and-instances.ts';
import { demandStop, setActive } from './active-nodes.ts';
import { readMigrationSent } from './migrations.ts';
import { exit, isMaskedProbe, type EffectiveResult, type EntryContext } from './entry-context.ts';

/** Updates the role after an operation that counts as successful with `exitCode`. */
export function updateRole(reader: Reader, context: EntryContext, { entry }: EffectiveResult, exitCode: number): void {
  const { instance, node } = context;
  let clears = false;
  if (exitCode === exit.notInstalled || isMaskedProbe(instance, entry)) {
    instance.role = 'Stopped';
  } else if (exitCode === exit.notRunning) {
    clears = true;
  } else {
    switch (entry.operation) {
      case 'monitor':
        clears = context.lastFailure !== undefined && context.lastFailure.key === entry.key;
        if (!isActiveRole(instance.role)) setActive(instance);
        break;
      case 'start':
      case 'migrate_from':
        instance.role = 'Started';
        clears = true;
        break;
      case 'stop':
        instance.role = 'Stopped';
        clears = true;
        break;
      case 'promote':
        instance.role = 'Promoted';
        clears = true;
        break;
      case 'demote':
        clears = context.onFail === 'demote';
        instance.role = 'Unpromoted';
        break;
      case 'migrate_to':
        readMigrationSent(reader, instance, node, entry.record);
        break;
      default:
        if (!isActiveRole(instance.role)) setActive(instance);
    }
  }
  if (clears) clearFailure(context);
}

/** A success clears an earlier failure, unless its `on-fail` action persists until the failure is cleaned up. */
function clearFailure(context: EntryContext): void {
  switch (context.onFail) {
    case 'stop':
    case 'ban':
    case 'standby':
    case 'fence':
      return;
    case 'reset-remote':
      if (context.instance.reconnectMs > 0) return;
      break;
    case 'ignore':
    case 'demote':
    case 'restart':
    case 'restart-container':
    case 'block':
      break;
  }
  context.onFail = 'ignore';
  context.instance.wantedRole = 'Unknown';
}

export function readPending(reader: Reader, context: EntryContext, { entry }: EffectiveResult): void {
  const { instance, node, lastFailure } = context;
  // Ignore a pending recurring monitor if its last-failure entry shows that it has failed since.
  if (
    lastFailure !== undefined &&
    lastFailure.operation === entry.operation &&
    lastFailure.intervalMs === entry.intervalMs &&
    lastFailure.record.lastChange !== undefined &&
    entry.record.lastChange !== undefined &&
    lastFailure.record.lastChange > entry.record.lastChange
  ) {
    return;
  }
  if (entry.operation === 'start') {
    instance.hasPendingStart = true;
    setActive(instance);
  } else if (entry.operation === 'promote') {
    instance.role = 'Promoted';
  } else if (entry.operation === 'migrate_to' && node.isUnclean) {
    const target = findNode(reader, entry.record.migrateTarget);
    if (target !== undefined) demandStop(reader, instance, target);
  }
  if (instance.pending === undefined && !isProbe(entry.operation, entry.intervalMs)) {
    instance.pending = { operation: entry.operation, node };
  }
}
