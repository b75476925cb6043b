/**
 * Chooses the member that relays an action to a remote or guest node: the one that holds the connection when the action
 * runs.
 */
import { currentNode } from './primitive.ts';
import { isProbeBeforeMigration } from './remote-state.ts';
import type { Node } from '../cluster-state/nodes-and-instances.ts';
import type { ActionDraft } from '../graph/plan-elements.ts';
import type { ActionPlan } from '../graph/action-plan.ts';

/** Operations that run before the connection moves. */
const beforeMove: ReadonlySet<string> = new Set(['cancel', 'stop', 'demote', 'migrate_from', 'migrate_to']);

export function viaFor(plan: ActionPlan, draft: ActionDraft): Node | undefined {
  const { node } = draft;
  if (draft.operation === 'stonith' || node === undefined || node.kind === 'member') return undefined;
  const connection = plan.connectionOf(node);
  if (connection === undefined) return undefined;
  const began = currentNode(plan, connection);
  const ends = connection.assigned;
  if (began === undefined || ends === undefined || began === ends) return began ?? ends;
  if (isProbeBeforeMigration(plan, draft)) return began;
  // A partially migrated connection is already on its target.
  const isHalfway = connection.launcher === undefined && connection.migration !== undefined;
  const operation = draft.operation === 'notify' ? draft.extra.get('notify_operation') : draft.operation;
  return operation !== undefined && beforeMove.has(operation) && !isHalfway ? began : ends;
}
