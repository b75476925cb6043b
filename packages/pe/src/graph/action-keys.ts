/** Action keys in the transition: `RESOURCE_OPERATION_INTERVAL`. */
import type { ActionDraft } from './plan-elements.ts';

const usualOperations = ['start', 'stop', 'promote', 'demote', 'monitor', 'running', 'stopped', 'promoted', 'demoted'];

/** Precomputed, because a newly concatenated string must be hashed again on every map lookup. */
const usualKeys = new Map(usualOperations.map((operation) => [operation, `${operation}_0`]));

/** An action's key within its resource: `OPERATION_INTERVAL`. */
export const keyOf = (operation: string, intervalMs = 0): string =>
  (intervalMs === 0 ? usualKeys.get(operation) : undefined) ?? `${operation}_${intervalMs}`;

/** An action's key under the resource's history name and, if that differs, under the instance id. */
export function keysOf(draft: ActionDraft): { key: string; instanceKey?: string } {
  const { subject } = draft;
  if (subject === undefined) return { key: draft.key };
  const own = `${subject.id}_${draft.key}`;
  const { historyId } = subject.of;
  if (historyId === undefined) return { key: own };
  const known =
    draft.operation === 'notify'
      ? `${historyId}_${draft.extra.get('notify_type')}_notify_${draft.extra.get('notify_operation')}_0`
      : `${historyId}_${draft.cancels ?? draft.operation}_${draft.intervalMs}`;
  return known === own ? { key: own } : { key: known, instanceKey: own };
}
