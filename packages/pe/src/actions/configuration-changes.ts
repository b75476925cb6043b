/**
 * What follows from comparing the configuration with what was run: a changed parameter restarts or reloads, a
 * recurring operation that is no longer configured is cancelled, a changed one is run anew, and the history of what is
 * gone is deleted.
 */
import type { AgentName, ResourceHistory } from '@systole/cib';
import { findOperation } from '../config/operations.ts';
import { topOf, type Node } from '../cluster-state/nodes-and-instances.ts';
import { Flag, giveReason, note, set } from '../graph/draft.ts';
import { Means } from '../graph/link-meaning.ts';
import type { Plan } from '../graph/plan.ts';
import { isPrimitive, primitive } from '../graph/subject.ts';
import { compareDigests } from '../cluster-state/digests.ts';
import { failCount } from '../cluster-state/fail-counts.ts';
import type { HistoryEntry, ResourceHistoryOnNode } from '../cluster-state/history.ts';
import { historyOn, parseHistory } from '../read-status/resource-history.ts';
import {
  differsInSecretsOnly,
  hasSucceeded,
  isSameAgent,
  needsHost,
  startLike,
  tellsOfStart,
} from './changed-definition.ts';
import { draftCancel } from './recurring.ts';
import { draftCleanUp } from './primitive.ts';
import { requireUnfencing } from './unfencing.ts';
import type { Subject } from '../graph/plan-elements.ts';

/** An entry that can be judged only when it is known where a bundle's container goes. */
export interface PostponedEntry {
  readonly subject: Subject;
  readonly node: Node;
  readonly entry: HistoryEntry;
}

/**
 * Checks what ran on each node that can act on it. In maintenance, recurring operations are still cancelled. Returns
 * what must be checked later.
 */
export function checkHistories(plan: Plan): readonly PostponedEntry[] {
  const postponed: PostponedEntry[] = [];
  const owners = ownersByName(plan);
  const fenced = new Set(plan.placement.fencing.map(({ node }) => node));
  for (const node of plan.clusterState.nodes) {
    const isClean = !node.isUnclean && !fenced.has(node);
    const isAvailable = node.isOnline && !node.isShutdown && isClean && !node.isStandby && !node.isMaintenance;
    if (!isAvailable && !node.isMaintenance) continue;
    for (const { subject, recorded } of toCheckOn(plan, node, owners)) {
      for (const entry of checkHistory(plan, subject, node, recorded)) postponed.push({ subject, node, entry });
    }
  }
  return postponed;
}

/** The resources that go by one name. */
interface Owners {
  readonly subjects: Subject[];
  /** That of them all; undefined if they differ in it, or one is removed. */
  agent: AgentName | undefined;
  /** By `Node.index`: those that are active there. */
  readonly active: (Subject[] | undefined)[];
  /** Where a history of that name was met last. */
  seenOn: Node | undefined;
}

interface OwnedHistory {
  readonly subject: Subject;
  readonly recorded: ResourceHistory;
}

/** A node has a history of each resource. Where the agent is as it was, only what is active there has something to compare. */
function toCheckOn(plan: Plan, node: Node, owners: ReadonlyMap<string, Owners>): readonly OwnedHistory[] {
  const found: OwnedHistory[] = [];
  for (const recorded of plan.clusterState.recorded.on(node.name)) {
    const owned = owners.get(recorded.id);
    if (owned === undefined || owned.seenOn === node) continue;
    owned.seenOn = node;
    const isPlain = owned.agent !== undefined && isSameAgent(owned.agent, recorded.agent);
    const subjects = isPlain ? owned.active[node.index] : ownersOf(owned.subjects, node, recorded);
    if (subjects === undefined || recorded.operations.length === 0) continue;
    for (const subject of subjects) found.push({ subject, recorded });
  }
  return found;
}

/** The resources whose state was read from this history; if there are none, all that have its name. */
function ownersOf(named: readonly Subject[], node: Node, recorded: ResourceHistory): readonly Subject[] {
  const read = named.filter((subject) => historyOn(primitive(subject), node)?.source === recorded);
  return read.length > 0 ? read : named;
}

/** By their own name and by the name that their history carries. */
const namesOf = (subject: Subject): readonly string[] => {
  const { historyId } = subject.of;
  return historyId === undefined || historyId === subject.id ? [subject.id] : [subject.id, historyId];
};

function ownersByName(plan: Plan): ReadonlyMap<string, Owners> {
  const owners = new Map<string, Owners>();
  for (const subject of plan.subjects) {
    if (!isPrimitive(subject)) continue;
    const { agent, isRemoved } = primitive(subject);
    for (const name of namesOf(subject)) {
      let known = owners.get(name);
      if (known === undefined) owners.set(name, (known = { subjects: [], agent, active: [], seenOn: undefined }));
      known.subjects.push(subject);
      if (isRemoved || (known.agent !== undefined && !isSameAgent(known.agent, agent))) known.agent = undefined;
      for (const node of subject.of.activeNodes) (known.active[node.index] ??= []).push(subject);
    }
  }
  return owners;
}

function checkHistory(plan: Plan, subject: Subject, node: Node, recorded: ResourceHistory): readonly HistoryEntry[] {
  const instance = primitive(subject);
  if (instance.isRemoved) {
    const top = topOf(instance, false);
    if (!(top.kind === 'clone' && !top.isUnique)) draftCleanUp(plan, subject, node, false);
    return [];
  }
  const isActive = instance.activeNodes.includes(node);
  if (!isSameAgent(instance.agent, recorded.agent)) {
    requireUnfencing(plan, subject, node, 'Device definition changed');
    if (isActive) {
      plan.action(subject, 'stop', { node, isOptional: false });
      subject.hasPendingStart = true; // a reload will not do
    }
    draftCleanUp(plan, subject, node, false);
  }
  if (!isActive) return [];
  const read = historyOn(instance, node);
  const history = read?.source === recorded ? read : parseHistory(recorded);
  if (history.startIndex < history.stopIndex) return [];
  const entries = history.entries.slice(firstOfRun(history));
  return entries.filter((entry, index) => !isOutdated(entries, index) && !checkEntry(plan, subject, node, entry));
}

/**
 * Where only a recurring monitor has found that it runs, a probe before it has failed. That one alone tells what it was started
 * with (simulator, seed 908602).
 */
function firstOfRun({ entries, startIndex, stopIndex }: ResourceHistoryOnNode): number {
  if ((entries[startIndex]?.intervalMs ?? 0) === 0) return Math.max(startIndex, 0);
  const probe = entries.findLastIndex((entry, index) => index > stopIndex && index < startIndex && tellsOfStart(entry));
  return probe === -1 ? startIndex : probe;
}

/**
 * An old failure stays on record. It says nothing any more once the same recurring operation has succeeded; and of how
 * the resource was started, what succeeded later knows (a promotion takes the place of the start on record).
 */
function isOutdated(entries: readonly HistoryEntry[], index: number): boolean {
  const entry = entries[index];
  if (entry === undefined || (entry.intervalMs === 0 && hasSucceeded(entry))) return false;
  return entries.slice(index + 1).some((later) => {
    const isSuccessor = entry.intervalMs > 0 ? later.key === entry.key : tellsOfStart(later);
    return isSuccessor && hasSucceeded(later);
  });
}

/** False if it cannot be checked yet. */
function checkEntry(plan: Plan, subject: Subject, node: Node, entry: HistoryEntry): boolean {
  const isRecurring = entry.intervalMs > 0;
  if (isRecurring && (subject.of.isMaintenance || node.isMaintenance)) {
    cancel(plan, subject, node, entry, 'maintenance mode');
    return true;
  }
  if (!isRecurring && !startLike.has(entry.operation)) return true;
  // A pending record has no digests yet: the parameters are compared when the result has arrived.
  if (!isRecurring && entry.status === -1 && plan.clusterState.options.isLive) return true;
  if (needsHost(plan, subject)) return false;
  if (followChange(plan, subject, node, entry)) clearFailures(plan, subject, node);
  return true;
}

/** Drafts what a changed definition calls for; true if it has changed. */
function followChange(plan: Plan, subject: Subject, node: Node, entry: HistoryEntry, hostName?: string): boolean {
  const instance = primitive(subject);
  const { operation, intervalMs, record } = entry;
  if (intervalMs > 0 && findOperation(instance.operations, operation, intervalMs, false) === undefined) {
    if (plan.clusterState.options.cancelsRemoved) cancel(plan, subject, node, entry, 'removed');
    return true;
  }
  const comparison = plan.clusterState.rescheduled.has(record)
    ? 'restart'
    : compareDigests(plan.clusterState, instance, node, record, hostName);
  if (comparison !== 'same' && differsInSecretsOnly(plan, instance, node, entry, hostName)) return false;
  switch (comparison) {
    case 'same':
      return false;
    case 'restart':
      restart(plan, subject, node, entry);
      return true;
    default:
      if (intervalMs > 0) {
        requireUnfencing(plan, subject, node, 'Device parameters changed (reschedule)');
        const again = plan.action(subject, operation, { node, isOptional: true, intervalMs });
        set(again, Flag.reschedule);
      } else if (record.restartDigest !== undefined) {
        requireUnfencing(plan, subject, node, 'Device parameters changed (reload)');
        reload(plan, subject, node);
      } else {
        restart(plan, subject, node, entry);
      }
      return true;
  }
}

function cancel(plan: Plan, subject: Subject, node: Node, entry: HistoryEntry, reason: string): void {
  const draft = draftCancel(plan, subject, entry.operation, entry.intervalMs, node);
  note(draft, 'call_id', String(entry.callId));
  giveReason(draft, reason);
  plan.order({ subject, key: 'stop_0' }, { draft }, Means.ordered);
}

/** The operation that is compared with the parameters of the start. */
const comparedAs = (entry: HistoryEntry): string => (tellsOfStart(entry) ? 'start' : entry.operation);

function restart(plan: Plan, subject: Subject, node: Node, entry: HistoryEntry): void {
  const required = plan.action(subject, comparedAs(entry), { isOptional: false, intervalMs: entry.intervalMs });
  required.reason = 'resource definition change';
  requireUnfencing(plan, subject, node, 'Device parameters changed');
}

function reload(plan: Plan, subject: Subject, node: Node): void {
  if (!subject.isManaged || subject.isFailed) return;
  if (subject.hasPendingStart) {
    plan.action(subject, 'stop', { node, isOptional: false });
    return;
  }
  subject.isReloading = true;
  const draft = plan.action(subject, 'reload-agent', { node, isOptional: false });
  giveReason(draft, 'resource definition change');
  if (plan.clusterState.options.isLive && subject.of.allowsMigration) {
    // It would arrive as it is, and count as reloaded (simulator, with migrations, seed 1717148).
    for (const key of ['migrate_to_0', 'stop_0', 'demote_0']) plan.order({ draft }, { subject, key }, Means.ordered);
    return;
  }
  // What is stopped or demoted anyway needs no reload.
  for (const key of ['stop_0', 'demote_0']) {
    plan.order({ draft }, { subject, key }, Means.ordered | Means.thenCancelsFirst);
  }
}

/** Failures of what is configured otherwise now do not count. */
function clearFailures(plan: Plan, subject: Subject, node: Node): void {
  const { count } = failCount(plan.clusterState, primitive(subject), node, { isEffective: true });
  if (count !== 0) draftClearFailCount(plan, subject, node, 'action definition changed');
}

export function draftClearFailCount(
  plan: Plan,
  subject: Subject,
  node: Node,
  reason: string,
): ReturnType<Plan['action']> {
  const draft = plan.action(subject, 'clear_failcount', { node, isOptional: false });
  note(draft, 'op_no_wait', 'true');
  giveReason(draft, reason);
  return draft;
}

/** What could not be compared before it was known where a bundle's container goes. */
export function checkPostponed(plan: Plan, postponed: readonly PostponedEntry[]): void {
  for (const { instance, node, entry } of plan.clusterState.postponedChecks) {
    const subject = plan.subjectOf(instance);
    const comparison = compareDigests(plan.clusterState, instance, node, entry.record, hostNameFor(plan, subject));
    if (comparison === 'restart' || comparison === 'reload') {
      draftClearFailCount(plan, subject, node, 'resource parameters have changed');
    }
  }
  for (const { subject, node, entry } of postponed) {
    if (followChange(plan, subject, node, entry, hostNameFor(plan, subject))) clearFailures(plan, subject, node);
  }
}

/** The node that a bundle's container is (or will be) on, for connections that need its name as their address. */
export function hostNameFor(plan: Plan, subject: Subject): string | undefined {
  if (!needsHost(plan, subject)) return undefined;
  const container = subject.bundle?.replicas.find((replica) => replica.remote === subject)?.container;
  return container?.assigned?.name ?? container?.of.activeNodes[0]?.name;
}

/** Removed resources leave their fail counts behind: they are cleared before the resource stops. */
export function clearRemovedFailures(plan: Plan): void {
  if (!plan.clusterState.options.stopsRemoved) return;
  for (const root of plan.roots) {
    if (!root.of.isRemoved || !isPrimitive(root)) continue;
    for (const node of plan.clusterState.nodes) {
      if (!plan.isOnline(node)) continue;
      if (failCount(plan.clusterState, primitive(root), node, { isEffective: true }).count === 0) continue;
      const draft = draftClearFailCount(plan, root, node, 'it is removed');
      // There it may wait for a new connection, and that for the stop (simulator, with remote nodes, seed 1731090).
      if (node.kind !== 'member' && plan.clusterState.options.isLive) continue;
      plan.order({ draft }, { subject: root, key: 'stop_0' }, Means.ordered);
    }
  }
}
