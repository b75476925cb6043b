/**
 * Resolves the ends of a link that involves a group, clone or bundle. Such an ordering refers to the completion of the
 * whole resource, to its part on one node, or to each instance in turn (interleaving).
 */
import { metaAttribute } from '@systole/cib';
import { keyOf } from './action-keys.ts';
import type { Node } from '../cluster-state/nodes-and-instances.ts';
import { completionOf, flagsOf } from './collective.ts';
import { Flag } from './draft.ts';
import type { ActionPlan } from './action-plan.ts';
import { assignedNode, isCollective, isWithin } from './subject.ts';
import type { ActionDraft } from './plan-elements.ts';

/** The action that `then` actually waits for: the completion of a collective's action, including its notifications. */
export function resolveEnd(plan: ActionPlan, first: ActionDraft, then: ActionDraft): ActionDraft {
  const { subject } = first;
  if (subject === undefined || then.subject === undefined || subject.kind === 'primitive') return first;
  if (subject === then.subject || isWithin(then.subject, subject)) return first;
  if (first.key.includes('notify') || first.intervalMs > 0) return first;
  const completion = completionOf(first.operation) ?? first.operation;
  if (completion === first.operation && !isCompletion(completion)) return first;
  const key =
    subject.of.hasNotify && (isCollective(subject) || subject.bundle !== undefined)
      ? `confirmed-post_notify_${completion}_0`
      : keyOf(completion);
  return plan.newest(subject, key) ?? first;
}

const isCompletion = (operation: string): boolean =>
  operation === 'running' || operation === 'stopped' || operation === 'promoted' || operation === 'demoted';

/** The effective node of an action. A group's start is on the node that its members are assigned to. */
export const placeFor = (draft: ActionDraft): Node | undefined =>
  draft.subject?.kind === 'group' && draft.operation === 'start' ? assignedNode(draft.subject) : draft.node;

/**
 * An action's flags for ordering. A clone's flags are those on `node`, except that it is runnable if it is runnable
 * anywhere.
 */
export function orderingFlags(plan: ActionPlan, draft: ActionDraft, node: Node | undefined): number {
  const flags = flagsOf(plan, draft);
  if (node === undefined || draft.subject?.kind !== 'clone') return flags;
  return flagsOf(plan, draft, node) | (flags & Flag.runnable);
}

export function isInterleaved(first: ActionDraft, then: ActionDraft): boolean {
  if (first.subject === undefined || then.subject === undefined || first.subject === then.subject) return false;
  if (!isCollective(first.subject) || !isCollective(then.subject)) return false;
  const decider = then.key.endsWith('stop_0') || then.key.endsWith('demote_0') ? first.subject : then.subject;
  return metaAttribute(decider.of.meta, 'interleave');
}
