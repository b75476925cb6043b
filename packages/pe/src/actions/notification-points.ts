/**
 * The pseudo-actions that frame the clone notifications for a start, stop, promotion or demotion: pre-notification, its
 * confirmation, post-notification and its confirmation. The contents and recipients are determined after the plan is
 * settled (`notify.ts`).
 */
import { INFINITY } from '@systole/cib';
import { clear, Flag, isOptional, isRunnable, note, set } from '../graph/draft.ts';
import { OrderFlag } from '../graph/order-flags.ts';
import type { ActionPlan } from '../graph/action-plan.ts';
import type { ActionDraft, Subject } from '../graph/plan-elements.ts';

export interface NotificationPoints {
  /** The operation being notified: `start`, `stop`, `promote` or `demote`. */
  readonly about: string;
  readonly pre?: ActionDraft;
  readonly preDone?: ActionDraft;
  readonly post?: ActionDraft;
  readonly postDone?: ActionDraft;
}

export interface Notifications {
  readonly start?: NotificationPoints | undefined;
  readonly stop?: NotificationPoints | undefined;
  readonly promote?: NotificationPoints | undefined;
  readonly demote?: NotificationPoints | undefined;
}

/**
 * Drafts the notification pseudo-actions around an action and its completion. Returns undefined if notifications are
 * disabled for the resource.
 */
export function draftNotificationPoints(
  plan: ActionPlan,
  subject: Subject,
  about: string,
  action: ActionDraft | undefined,
  completion: ActionDraft | undefined,
): NotificationPoints | undefined {
  if (!subject.of.hasNotify) return undefined;
  const pre = action === undefined ? undefined : point(plan, subject, about, action, 'notify', 'pre');
  const preDone = action === undefined ? undefined : point(plan, subject, about, action, 'notified', 'confirmed-pre');
  for (const one of [pre, preDone]) if (one !== undefined) set(one, Flag.runnable);
  plan.link(pre, preDone, OrderFlag.ordered);
  plan.link(preDone, action, OrderFlag.ordered);

  const post = completion === undefined ? undefined : point(plan, subject, about, completion, 'notify', 'post');
  const postDone =
    completion === undefined ? undefined : point(plan, subject, about, completion, 'notified', 'confirmed-post');
  for (const one of [post, postDone]) {
    if (one === undefined || completion === undefined) continue;
    one.priority = INFINITY;
    if (isRunnable(completion)) set(one, Flag.runnable);
    else clear(one, Flag.runnable);
  }
  plan.link(completion, post, OrderFlag.firstImpliesThen);
  plan.link(post, postDone, OrderFlag.firstImpliesThen);
  plan.link(preDone, post, OrderFlag.ordered);
  return {
    about,
    ...(pre === undefined ? {} : { pre }),
    ...(preDone === undefined ? {} : { preDone }),
    ...(post === undefined ? {} : { post }),
    ...(postDone === undefined ? {} : { postDone }),
  };
}

function point(
  plan: ActionPlan,
  subject: Subject,
  about: string,
  action: ActionDraft,
  operation: 'notify' | 'notified',
  type: string,
): ActionDraft {
  const draft = plan.action(subject, operation, {
    isOptional: isOptional(action),
    key: `${type}_notify_${action.operation}_0`,
  });
  set(draft, Flag.pseudo);
  note(draft, 'notify_key_type', type);
  note(draft, 'notify_key_operation', action.operation);
  note(draft, 'notify_type', type.endsWith('pre') ? 'pre' : 'post');
  note(draft, 'notify_operation', about);
  return draft;
}
