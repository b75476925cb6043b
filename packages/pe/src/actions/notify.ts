/**
 * Clone notifications. Each instance of a clone with `notify=true` is notified before and after instances start, stop,
 * are promoted or are demoted, with lists of the instances involved. Notifications are drafted after the plan is
 * settled, when those lists are known; notifications for stops implied by fencing are drafted immediately.
 */
import { byCodeUnit } from '@systole/kernel';
import { INFINITY, metaAttribute } from '@systole/cib';
import { clear, Flag, isOptional, isPseudo, isRunnable, note } from '../graph/draft.ts';
import { keyOf } from '../graph/action-keys.ts';
import { OrderFlag } from '../graph/order-flags.ts';
import type { ActionPlan } from '../graph/action-plan.ts';
import { Role } from '../graph/subject.ts';
import type { Node } from '../cluster-state/nodes-and-instances.ts';
import { draftNotificationPoints, type NotificationPoints, type Notifications } from './notification-points.ts';
import type { ActionDraft, Subject } from '../graph/plan-elements.ts';

interface Entry {
  readonly subject: Subject;
  readonly node: Node | undefined;
}

type NotifiedOperation = 'start' | 'stop' | 'promote' | 'demote';
const notifiedOperations: readonly NotifiedOperation[] = ['stop', 'start', 'demote', 'promote'];

/** The instances of a clone, by current role and by their actions in this transition. */
interface Facts {
  readonly active: Entry[];
  readonly inactive: Entry[];
  readonly unpromoted: Entry[];
  readonly promoted: Entry[];
  readonly doing: Record<NotifiedOperation, Entry[]>;
}

/** Drafts all notifications of a clone between its notification pseudo-actions. */
export function draftNotifications(plan: ActionPlan, clone: Subject, notifications: Notifications): void {
  const { start, stop, promote, demote } = notifications;
  const all = [start, stop, promote, demote].filter((points) => points !== undefined);
  if (all.length === 0) return;
  const facts = collect(plan, clone, true);
  const meta = describe(plan, clone, facts);
  for (const points of all) {
    if (facts.doing[points.about as NotifiedOperation].length > 0) {
      for (const one of [points.pre, points.preDone, points.post, points.postDone]) {
        if (one !== undefined) clear(one, Flag.optional);
      }
    }
    notifyAll(plan, clone, points, facts, meta);
  }
}

/** Notifies the surviving instances of a stop implied by fencing. */
export function notifyAfterFencing(plan: ActionPlan, subject: Subject, stop: ActionDraft, fencing: ActionDraft): void {
  const points = draftNotificationPoints(plan, subject, 'stop', undefined, fencing);
  if (points === undefined || stop.node === undefined) return;
  const facts = collect(plan, subject, false);
  const meta = new Map([
    ['notify_stop_uname', stop.node.name],
    ['notify_stop_resource', subject.id],
  ]);
  notifyAll(plan, subject.top, points, facts, meta);
}

function collect(plan: ActionPlan, subject: Subject, withActions: boolean): Facts {
  const facts: Facts = {
    active: [],
    inactive: [],
    unpromoted: [],
    promoted: [],
    doing: { start: [], stop: [], promote: [], demote: [] },
  };
  add(plan, subject, withActions, facts);
  return facts;
}

function add(plan: ActionPlan, subject: Subject, withActions: boolean, facts: Facts): void {
  if (subject.kind !== 'primitive') {
    for (const child of subject.children) add(plan, child, withActions, facts);
    return;
  }
  const entry: Entry = { subject, node: subject.of.activeNodes[0] };
  if (subject.role === Role.stopped) facts.inactive.push(entry);
  else if (subject.role > Role.stopped) facts.active.push(entry);
  if (subject.role === Role.unpromoted) facts.unpromoted.push(entry);
  if (subject.role === Role.promoted) facts.promoted.push(entry);
  if (!withActions) return;
  for (const doing of notifiedOperations) {
    for (const draft of subject.drafts.get(keyOf(doing)) ?? []) {
      if (isOptional(draft) || draft.node === undefined) continue;
      const isLost = doing === 'stop' && plan.isUnclean(draft.node);
      if (isLost || isRunnable(draft)) facts.doing[doing].push({ subject, node: draft.node });
    }
  }
}

/**
 * Formats the notification variables for agents: sorted, space-separated names, or a single space for an empty list.
 * Resource and node lists correspond by position.
 */
function describe(plan: ActionPlan, clone: Subject, facts: Facts): ReadonlyMap<string, string> {
  const meta = new Map<string, string>();
  const put = (name: string, entries: readonly Entry[], withNodes = true): void => {
    const listed = sorted(entries).filter(({ node }) => !withNodes || node !== undefined);
    const once = listed.filter((entry, at) => entry.subject.id !== listed[at - 1]?.subject.id);
    meta.set(`notify_${name}_resource`, words(once.map(({ subject }) => subject.id)));
    if (withNodes) meta.set(`notify_${name}_uname`, words(once.map(({ node }) => (node as Node).name)));
  };
  for (const doing of notifiedOperations) put(doing, facts.doing[doing]);
  put('active', facts.active);
  for (const name of ['unpromoted', 'slave']) put(name, facts.unpromoted);
  for (const name of ['promoted', 'master']) put(name, facts.promoted);
  put('inactive', facts.inactive, false);
  const allowed = plan.clusterState.nodes.filter((node) => mayRunOn(plan, clone, node));
  meta.set('notify_available_uname', words(allowed.map((node) => node.name)));
  const { nodes } = plan.clusterState;
  meta.set('notify_all_uname', words(nodes.map((node) => node.name)));
  if (metaAttribute(clone.of.meta, 'container-attribute-target') === 'host') {
    meta.set('notify_all_hosts', words(nodes.map((node) => hostOf(plan, node).name)));
  }
  return meta;
}

/** Whether placement allowed the clone on the node, and exclusive resource discovery does not exclude the node. */
function mayRunOn(plan: ActionPlan, clone: Subject, node: Node): boolean {
  const place = plan.placement.places[clone.of.index];
  const allowed = place?.allowedOn(node);
  if (allowed === undefined) return false;
  const wasProbed = plan.probedNodes.has(node);
  return !(place?.hasExclusiveProbes === true && wasProbed && allowed.discovery !== 'exclusive');
}

function hostOf(plan: ActionPlan, node: Node): Node {
  const launcher = node.kind === 'guest' ? plan.launcherOf(node) : undefined;
  return launcher?.of.activeNodes[0] ?? node;
}

const words = (names: readonly string[]): string => (names.length === 0 ? ' ' : names.join(' '));

const sorted = (entries: readonly Entry[]): readonly Entry[] =>
  entries.toSorted((a, b) => byCodeUnit(a.subject.id, b.subject.id) || byCodeUnit(a.node?.id ?? '', b.node?.id ?? ''));

function notifyAll(
  plan: ActionPlan,
  subject: Subject,
  points: NotificationPoints,
  facts: Facts,
  meta: ReadonlyMap<string, string>,
): void {
  if (subject.kind !== 'primitive') {
    for (const child of subject.children) notifyAll(plan, child, points, facts, meta);
    return;
  }
  for (const doing of notifiedOperations) {
    for (const draft of subject.drafts.get(keyOf(doing)) ?? []) {
      if (isOptional(draft) || draft.node === undefined) continue;
      for (const [name, value] of meta) note(draft, name, value);
    }
  }
  const about = points.about as NotifiedOperation;
  if (about !== 'stop' && facts.doing[about].length === 0) return;
  if (about === 'stop' || about === 'demote') {
    if (subject.role !== Role.stopped) notifyWhereActive(plan, subject, points, meta);
  } else if (subject.nextRole !== Role.stopped) {
    notifyWherePlaced(plan, subject, points, meta);
  }
}

/** Notifies all active instances before a stop or demotion, and those that remain active after it. */
function notifyWhereActive(
  plan: ActionPlan,
  subject: Subject,
  points: NotificationPoints,
  meta: ReadonlyMap<string, string>,
): void {
  const stop = plan.newest(subject, 'stop_0');
  for (const node of subject.of.activeNodes) {
    const isLost = plan.isUnclean(node) || plan.needsReset(node);
    if (stop !== undefined && isPseudo(stop) && isLost) continue; // the node is being fenced
    notify(plan, subject, node, points.pre, points.preDone, meta);
    if (points.about === 'demote' || stop === undefined || isOptional(stop)) {
      notifyAfter(plan, subject, node, points, meta);
    }
  }
}

/**
 * Notifies already active instances before a start. After a start, and before and after a promotion, notifies all
 * instances that will be active.
 */
function notifyWherePlaced(
  plan: ActionPlan,
  subject: Subject,
  points: NotificationPoints,
  meta: ReadonlyMap<string, string>,
): void {
  const start = plan.newest(subject, 'start_0');
  const connection = start?.node === undefined ? undefined : plan.connectionOf(start.node);
  const connects = connection === undefined ? undefined : plan.newest(connection, 'start_0');
  if (connects !== undefined && !isRunnable(connects)) return; // the instance's node remains unreachable
  const node = subject.assigned;
  if (node === undefined) return;
  if (points.about !== 'start' || start === undefined || isOptional(start)) {
    notify(plan, subject, node, points.pre, points.preDone, meta);
  }
  notifyAfter(plan, subject, node, points, meta);
}

function notifyAfter(
  plan: ActionPlan,
  subject: Subject,
  node: Node,
  points: NotificationPoints,
  meta: ReadonlyMap<string, string>,
): void {
  const draft = notify(plan, subject, node, points.post, points.postDone, meta);
  if (draft !== undefined) draft.priority = INFINITY;
  // Recurring monitors wait until all post-notifications are complete.
  for (const drafts of points.postDone === undefined ? [] : subject.drafts.values()) {
    for (const monitor of drafts) {
      if (monitor.intervalMs > 0 && monitor.operation !== 'cancel')
        plan.link(points.postDone, monitor, OrderFlag.ordered);
    }
  }
}

function notify(
  plan: ActionPlan,
  subject: Subject,
  node: Node,
  point: ActionDraft | undefined,
  pointDone: ActionDraft | undefined,
  meta: ReadonlyMap<string, string>,
): ActionDraft | undefined {
  if (point === undefined || pointDone === undefined || !plan.isOnline(node) || !isRunnable(point)) return undefined;
  const type = point.extra.get('notify_type') as string;
  const about = point.extra.get('notify_operation') as string;
  const key = `${type}_notify_${about}_0`;
  const draft = plan.action(subject, point.operation, { node, isOptional: isOptional(point), key });
  for (const [name, value] of point.extra) if (!draft.extra.has(name)) note(draft, name, value);
  for (const [name, value] of meta) note(draft, name, value);
  plan.link(point, draft, OrderFlag.ordered);
  plan.link(draft, pointDone, OrderFlag.ordered);
  return draft;
}
