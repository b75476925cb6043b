/** The flags of a draft action, and the functions that read and change them. */
import type { ActionDraft, Subject } from './plan-elements.ts';

export const Flag = {
  /** Executes nothing. Either a synchronization point for orderings, or an action that is implied by another. */
  pseudo: 1 << 0,
  /** The action can be executed. */
  runnable: 1 << 1,
  /** The action is not required. */
  optional: 1 << 2,
  /** Included in the graph even if optional. */
  always: 1 << 3,
  /** Can be part of a live migration. */
  migratable: 1 << 4,
  /** A stop that cleans up after a dangling migration. */
  migrationAbort: 1 << 5,
  /** A recurring operation that must be rescheduled although it is active. */
  reschedule: 1 << 6,
  /** Executed by the DC, so the action's node need not be online. */
  onDc: 1 << 7,
} as const;

export const isOptional = (draft: ActionDraft): boolean => (draft.flags & Flag.optional) !== 0;
export const isRunnable = (draft: ActionDraft): boolean => (draft.flags & Flag.runnable) !== 0;
export const isPseudo = (draft: ActionDraft): boolean => (draft.flags & Flag.pseudo) !== 0;
export function set(draft: ActionDraft, flags: number): void {
  if ((draft.flags & flags) === flags) return;
  draft.flags |= flags;
  changed(draft.subject);
}

export function clear(draft: ActionDraft, flags: number): void {
  if ((draft.flags & flags) === 0) return;
  draft.flags &= ~flags;
  changed(draft.subject);
}

/** Invalidates the cached flags of a resource's ancestors after its actions have changed. */
export function changed(subject: Subject | undefined): void {
  for (let parent = subject?.parent; parent !== undefined; parent = parent.parent) parent.version++;
}

/** Records a reason unless one is set. The first reason is kept because it is closest to the cause. */
export function giveReason(draft: ActionDraft, reason: string): void {
  draft.reason ??= reason;
}

/** Adds a meta attribute to this action only. */
export function note(draft: ActionDraft, name: string, value: string): void {
  // Most actions share one empty map, which must not be modified.
  if (draft.extra.size === 0) draft.extra = new Map([[name, value]]);
  else (draft.extra as Map<string, string>).set(name, value);
}
