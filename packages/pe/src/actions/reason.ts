/**
 * Explains to an operator why an action is in the transition. The text comes from the note recorded during settling
 * (`required db stop`) or, without a note, from the action's effect on its resource.
 */
import { Flag, isOptional } from '../graph/draft.ts';
import { has } from '../graph/order-flags.ts';
import type { ActionPlan } from '../graph/action-plan.ts';
import { Role } from '../graph/subject.ts';
import { currentNode } from './primitive.ts';
import type { ActionDraft, Subject } from '../graph/plan-elements.ts';

/** Returns undefined for pseudo-actions that exist only to order other actions. */
export function reasonFor(plan: ActionPlan, draft: ActionDraft): string | undefined {
  if (draft.reason !== undefined) return describeNote(draft.reason);
  const { subject, operation } = draft;
  if (operation === 'do_shutdown') return 'the node requested shutdown';
  if (subject === undefined) return undefined;
  const isImplied = has(draft.flags, Flag.pseudo);
  if (subject.kind !== 'primitive') return undefined;
  switch (operation) {
    case 'monitor':
      return monitorReason(draft, subject);
    case 'start':
      return isImplied ? 'it arrives by live migration' : startReason(plan, draft, subject);
    case 'stop':
      return isImplied ? 'implied by the fencing of its node' : stopReason(plan, draft, subject);
    case 'promote':
      return 'it was chosen for the promoted role';
    case 'demote':
      return isImplied ? 'implied by the fencing of its node' : demoteReason(subject);
    case 'migrate_to':
    case 'migrate_from':
      return `live migration from ${draft.extra.get('migrate_source')} to ${draft.extra.get('migrate_target')}`;
    case 'notify':
      return `it is notified ${draft.extra.get('notify_type') === 'pre' ? 'before' : 'after'} ${gerund(draft.extra.get('notify_operation') ?? '')}`;
    case 'cancel':
      return `${draft.cancels} every ${draft.intervalMs / 1000} s does not apply to its next role`;
    case 'delete':
    case 'lrm_delete':
      return 'its operation history on that node is out of date';
    default:
      return undefined;
  }
}

function monitorReason(draft: ActionDraft, subject: Subject): string {
  if (draft.intervalMs === 0) return 'its state on that node is unknown';
  if (has(draft.flags, Flag.reschedule)) return 'its definition has changed';
  if (draft.expectedExitCode === 7) return 'it must not run there';
  return subject.nextRole === Role.promoted ? 'it will be promoted there' : 'it will run there';
}

function startReason(plan: ActionPlan, draft: ActionDraft, subject: Subject): string {
  const from = currentNode(plan, subject);
  if (from === undefined) return 'it was placed there';
  if (from !== draft.node) return `it moves there from ${from.name}`;
  return subject.isFailed ? 'it failed there' : 'it restarts there';
}

function stopReason(plan: ActionPlan, draft: ActionDraft, subject: Subject): string {
  const to = subject.assigned;
  if (to === undefined || subject.nextRole === Role.stopped) return 'it is not allowed to run';
  if (to !== draft.node) return subject.isFailed ? `it failed there and moves to ${to.name}` : `it moves to ${to.name}`;
  if (subject.isFailed) return 'it failed there';
  const start = plan.newest(subject, 'start_0', to);
  return start === undefined || isOptional(start) ? 'it must stop' : 'it restarts there';
}

function demoteReason(subject: Subject): string {
  if (subject.isFailed) return 'it failed in the promoted role';
  if (subject.nextRole === Role.promoted) return 'it is being promoted again';
  return subject.nextRole === Role.stopped
    ? 'it is stopping'
    : 'another instance was chosen for the promoted role, or no instance can be promoted';
}

const gerunds: Readonly<Record<string, string>> = {
  start: 'instances start',
  stop: 'instances stop',
  promote: 'instances are promoted',
  demote: 'instances are demoted',
};
const gerund = (operation: string): string => gerunds[operation] ?? operation;

const known: Readonly<Record<string, string>> = {
  'node availability': 'no node is eligible to run it',
  'being multiply active': 'it is active on several nodes',
  removed: 'it is no longer configured',
  'maintenance mode': 'maintenance mode is on',
  'deadman ticket was lost': 'its ticket was lost and loss-policy is fence',
  'resource definition change': 'its definition has changed',
  'no quorum': 'this partition has no quorum',
  'quorum freeze': 'no new resources start without quorum (no-quorum-policy=freeze)',
};

/**
 * Converts a scheduler note into operator text: `required db stop` → `db stop is required, which implies this action`.
 * Other notes are returned unchanged.
 */
export function describeNote(note: string): string;
export function describeNote(note: string | undefined): string | undefined;
export function describeNote(note: string | undefined): string | undefined {
  if (note === undefined) return undefined;
  const words = known[note];
  if (words !== undefined) return words;
  const [kind = '', ...rest] = note.split(' ');
  const other = rest.join(' ');
  switch (kind) {
    case 'required':
      return `${other} is required, which implies this action`;
    case 'unrunnable':
      return `${other} cannot run`;
    case 'unmigrateable':
      return `${other} cannot be part of a live migration`;
    default:
      return note;
  }
}
