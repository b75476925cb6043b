/**
 * Drafts fencing and node shutdowns, and orders resource actions around them. Resources on a fenced node count as
 * stopped once fencing succeeds, and only then may they start elsewhere.
 */
import { clear, Flag, isPseudo, note, set } from '../graph/draft.ts';
import { OrderFlag } from '../graph/order-flags.ts';
import type { ActionPlan } from '../graph/action-plan.ts';
import { isPrimitive, primitive } from '../graph/subject.ts';
import type { Node } from '../cluster-state/nodes-and-instances.ts';
import { notifyAfterFencing } from './notify.ts';
import type { ActionDraft, Subject } from '../graph/plan-elements.ts';

/** Fences unclean nodes and shuts down nodes that requested it. The DC goes last, because it coordinates the others. */
export function draftFencingAndShutdowns(plan: ActionPlan): void {
  const hasManaged = plan.roots.some(isAnyManaged);
  const fenced: ActionDraft[] = [];
  const left: ActionDraft[] = [];
  let dc: ActionDraft | undefined;
  for (const node of plan.clusterState.nodes) {
    if (node.kind === 'guest') {
      if (plan.needsReset(node) && hasManaged && plan.canFence(node)) fenceGuest(plan, node);
      continue;
    }
    if (hasManaged && plan.isUnclean(node) && plan.canFence(node)) {
      const fencing = plan.fencing(node, { isOptional: false, reason: 'node is unclean' });
      orderAllAroundFencing(plan, fencing, node);
      if (node.isDc) {
        dc = fencing;
      } else {
        const previous = fenced.at(-1);
        if (!plan.clusterState.options.hasConcurrentFencing) plan.link(previous, fencing, OrderFlag.ordered);
        fenced.push(fencing);
      }
    } else if (node.kind === 'member' && plan.isOnline(node) && plan.isLeaving(node)) {
      const shutdown = draftShutdown(plan, node);
      if (node.isDc) dc = shutdown;
      else left.push(shutdown);
    }
  }
  if (dc === undefined) return;
  if (dc.operation === 'do_shutdown') for (const one of left) plan.link(one, dc, OrderFlag.ordered);
  const earlier = plan.clusterState.options.hasConcurrentFencing ? fenced : fenced.slice(-1);
  for (const one of earlier) plan.link(one, dc, OrderFlag.ordered);
}

const isAnyManaged = (subject: Subject): boolean => subject.isManaged || subject.children.some(isAnyManaged);

function draftShutdown(plan: ActionPlan, node: Node): ActionDraft {
  const shutdown = plan.nodeAction(`do_shutdown-${node.name}`, 'do_shutdown', node);
  clear(shutdown, Flag.optional);
  note(shutdown, 'op_no_wait', 'true');
  if (node.isMaintenance) return shutdown;
  for (const stop of plan.stopsOn(node)) {
    const subject = stop.subject as Subject;
    if (subject.of.isMaintenance || (!subject.isManaged && !subject.isBlocked)) continue; // must be left running
    clear(stop, Flag.optional);
    plan.order({ draft: stop }, { draft: shutdown }, OrderFlag.ordered | OrderFlag.unrunnableFirstBlocks);
  }
  return shutdown;
}

/**
 * Fences a guest node. No fence device is used: stopping its virtual machine or container, or fencing its host, implies
 * the fencing.
 */
function fenceGuest(plan: ActionPlan, node: Node): void {
  const launcher = plan.launcherOf(node);
  let stop = launcher === undefined ? undefined : plan.newest(launcher, 'stop_0');
  const restarts = launcher !== undefined && plan.newest(launcher, 'start_0') !== undefined;
  const operation = restarts ? 'reboot' : 'off';
  const fencing = plan.fencing(node, { operation, isOptional: false, reason: 'guest is unclean' });
  set(fencing, Flag.pseudo | Flag.runnable);
  const implied = OrderFlag.unrunnableFirstBlocks | OrderFlag.firstImpliesThen;
  const after = (one: ActionDraft, host: Node): void =>
    void plan.link(isPseudo(one) ? plan.fencing(host, { isOptional: false }) : one, fencing, implied);
  if (stop?.node !== undefined) {
    after(stop, stop.node);
  } else if (stop !== undefined) {
    plan.link(stop, fencing, implied);
  } else {
    // The guest is believed to be down already. If it is not, its probe reveals that before its connection is stopped.
    const connection = plan.connectionOf(node);
    stop = connection === undefined ? undefined : plan.newest(connection, 'stop_0');
    plan.link(stop, fencing, OrderFlag.ordered);
  }
  // A guest that was migrating may be on either host, so wait for all of its stops.
  if (launcher !== undefined && plan.clusterState.options.isLive) {
    for (const other of plan.find(launcher, 'stop_0')) if (other.node !== undefined) after(other, other.node);
  }
  orderAllAroundFencing(plan, fencing, node);
}

function orderAllAroundFencing(plan: ActionPlan, fencing: ActionDraft, node: Node): void {
  for (const root of plan.roots) orderAroundFencing(plan, root, fencing, node);
}

function orderAroundFencing(plan: ActionPlan, subject: Subject, fencing: ActionDraft, node: Node): void {
  if (subject.children.length > 0) {
    for (const child of subject.children) orderAroundFencing(plan, child, fencing, node);
  } else if (subject.isManaged && isPrimitive(subject)) {
    orderStartsAfter(plan, subject, fencing, node);
    implyStops(plan, subject, fencing, node);
    implyDemotions(plan, subject, fencing, node);
  }
}

function orderStartsAfter(plan: ActionPlan, subject: Subject, fencing: ActionDraft, node: Node): void {
  // Avoid a cycle: fencing a guest may wait for a probe of its virtual machine on a remote node, and so for that node's
  // connection.
  const isRemoteConnection = primitive(subject).isConnection && subject.launcher === undefined;
  if (isRemoteConnection && node.kind === 'guest' && plan.clusterState.options.isLive) return;
  const allowed = plan.placement.places[subject.of.index]?.allowedOn(node) !== undefined;
  for (const key of ['promote_0', 'start_0', 'migrate_to_0', 'migrate_from_0']) {
    for (const draft of subject.drafts.get(key) ?? []) {
      if (draft.needs === 'fencing') plan.link(fencing, draft, OrderFlag.ordered);
      else if (draft.needs === 'quorum' && draft.operation === 'start' && allowed && !isKnownOn(subject, node)) {
        // The resource may be active on the target and cannot be probed there, so wait for the fencing instead.
        plan.link(fencing, draft, OrderFlag.ordered | OrderFlag.unrunnableFirstBlocks);
      }
    }
  }
}

const isKnownOn = (subject: Subject, node: Node): boolean =>
  subject.of.probedNodes.has(node) ||
  (subject.parent?.kind === 'clone' && !subject.parent.of.isUnique && subject.parent.of.probedNodes.has(node));

/** Whether a stop or demotion on the node counts as complete only after the node is fenced. */
const isAfterFencing = (subject: Subject, node: Node): boolean => subject.of.needsFencing || node.kind === 'guest';

function implyStops(plan: ActionPlan, subject: Subject, fencing: ActionDraft, node: Node): void {
  const stops = plan.find(subject, 'stop_0', node);
  if (stops.length === 0) return;
  const waits = isAfterFencing(subject, node);
  const wholeStop = waits ? plan.newest(subject.top, 'stop_0') : undefined;
  for (const stop of stops) {
    set(stop, Flag.pseudo | Flag.runnable);
    if (waits) {
      // Inside a bundle, ordering the bundle's stop is sufficient; ordering this stop too would create a cycle.
      if (subject.bundle === undefined) plan.link(fencing, stop, OrderFlag.guestAllowed);
      plan.link(fencing, wholeStop, OrderFlag.guestAllowed);
    }
    if (subject.of.hasNotify) notifyAfterFencing(plan, subject, stop, fencing);
  }
}

function implyDemotions(plan: ActionPlan, subject: Subject, fencing: ActionDraft, node: Node): void {
  for (const demote of plan.find(subject, 'demote_0', node)) {
    const isReached = plan.isOnline(node) && !(node.isCutOff && plan.clusterState.options.isLive);
    if (isReached && !plan.isUnclean(node) && !subject.isFailed) continue;
    set(demote, Flag.pseudo | Flag.runnable);
    if (subject.bundle === undefined && isAfterFencing(subject, node)) {
      plan.link(fencing, demote, OrderFlag.guestAllowed | OrderFlag.ordered);
    }
  }
}
