/**
 * Compares the configuration with the operation history and drafts the resulting actions. A changed parameter causes a
 * restart or reload. A recurring operation is cancelled if it is no longer configured and rescheduled if it has
 * changed. The history of a removed resource is deleted.
 */
import type { AgentName, ResourceHistory } from '@systole/cib';
import { findOperation } from '../config/operations.ts';
import { topOf, type Node } from '../cluster-state/nodes-and-instances.ts';
import { Flag, giveReason, note, set } from '../graph/draft.ts';
import { OrderFlag } from '../graph/order-flags.ts';
import type { ActionPlan } from '../graph/action-plan.ts';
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
  recordsStartParameters,
} from './changed-definition.ts';
import { draftCancel } from './recurring.ts';
import { draftCleanUp } from './primitive.ts';
import { requireUnfencing } from './unfencing.ts';
import type { Subject } from '../graph/plan-elements.ts';

/** A history entry that cannot be checked until the bundle's container has been assigned to a node. */
export interface PostponedEntry {
  readonly subject: Subject;
  readonly node: Node;
  readonly entry: HistoryEntry;
}

/**
 * Checks the operation history of every available node, and of nodes in maintenance so that their recurring operations
 * are cancelled. Returns the entries that must be checked later.
 */
export function checkHistories(plan: ActionPlan): readonly PostponedEntry[] {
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

/** The resources that share one name in the operation history. */
interface Owners {
  readonly subjects: Subject[];
  /** The agent that all of them use; undefined if their agents differ or one of them has been removed. */
  agent: AgentName | undefined;
  /** The resources that are active on each node, indexed by `Node.index`. */
  readonly active: (Subject[] | undefined)[];
  /** The last node on which a history with this name was found. */
  seenOn: Node | undefined;
}

interface OwnedHistory {
  readonly subject: Subject;
  readonly recorded: ResourceHistory;
}

/**
 * The histories to check on a node. A node has a history for every resource, but if the agent is unchanged, only the
 * resources active on that node need to be compared.
 */
function toCheckOn(plan: ActionPlan, node: Node, owners: ReadonlyMap<string, Owners>): readonly OwnedHistory[] {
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

/** The resources whose state was read from this history or, if there are none, all resources with its name. */
function ownersOf(named: readonly Subject[], node: Node, recorded: ResourceHistory): readonly Subject[] {
  const read = named.filter((subject) => historyOn(primitive(subject), node)?.source === recorded);
  return read.length > 0 ? read : named;
}

/** The names that a resource's history can have: its id and its history id. */
const namesOf = (subject: Subject): readonly string[] => {
  const { historyId } = subject.of;
  return historyId === undefined || historyId === subject.id ? [subject.id] : [subject.id, historyId];
};

function ownersByName(plan: ActionPlan): ReadonlyMap<string, Owners> {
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

function checkHistory(
  plan: ActionPlan,
  subject: Subject,
  node: Node,
  recorded: ResourceHistory,
): readonly HistoryEntry[] {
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
      subject.hasPendingStart = true; // a reload is not sufficient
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
 * Index of the first entry of the resource's current run. If only a recurring monitor has found the resource active, an
 * earlier probe failed; that probe is included because it is the only record of the parameters that the resource was
 * started with.
 */
function firstOfRun({ entries, startIndex, stopIndex }: ResourceHistoryOnNode): number {
  if ((entries[startIndex]?.intervalMs ?? 0) === 0) return Math.max(startIndex, 0);
  const probe = entries.findLastIndex(
    (entry, index) => index > stopIndex && index < startIndex && recordsStartParameters(entry),
  );
  return probe === -1 ? startIndex : probe;
}

/**
 * Whether a later entry supersedes this one. An old failure stays in the history but is irrelevant once the same
 * recurring operation has succeeded. Likewise, a later successful operation is the authority on the start parameters (a
 * promotion replaces the recorded start).
 */
function isOutdated(entries: readonly HistoryEntry[], index: number): boolean {
  const entry = entries[index];
  if (entry === undefined || (entry.intervalMs === 0 && hasSucceeded(entry))) return false;
  return entries.slice(index + 1).some((enqueue) => {
    const isSuccessor = entry.intervalMs > 0 ? enqueue.key === entry.key : recordsStartParameters(enqueue);
    return isSuccessor && hasSucceeded(enqueue);
  });
}

/** Checks one history entry. Returns false if the check must be postponed. */
function checkEntry(plan: ActionPlan, subject: Subject, node: Node, entry: HistoryEntry): boolean {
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

/** Drafts the actions that a changed definition requires. Returns true if the definition has changed. */
function followChange(plan: ActionPlan, subject: Subject, node: Node, entry: HistoryEntry, hostName?: string): boolean {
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
        const revisit = plan.action(subject, operation, { node, isOptional: true, intervalMs });
        set(revisit, Flag.reschedule);
      } else if (record.restartDigest !== undefined) {
        requireUnfencing(plan, subject, node, 'Device parameters changed (reload)');
        reload(plan, subject, node);
      } else {
        restart(plan, subject, node, entry);
      }
      return true;
  }
}

function cancel(plan: ActionPlan, subject: Subject, node: Node, entry: HistoryEntry, reason: string): void {
  const draft = draftCancel(plan, subject, entry.operation, entry.intervalMs, node);
  note(draft, 'call_id', String(entry.callId));
  giveReason(draft, reason);
  plan.order({ subject, key: 'stop_0' }, { draft }, OrderFlag.ordered);
}

/** The operation whose configured parameters the entry is compared with: `start` for all start-like operations. */
const comparedAs = (entry: HistoryEntry): string => (recordsStartParameters(entry) ? 'start' : entry.operation);

function restart(plan: ActionPlan, subject: Subject, node: Node, entry: HistoryEntry): void {
  const required = plan.action(subject, comparedAs(entry), { isOptional: false, intervalMs: entry.intervalMs });
  required.reason = 'resource definition change';
  requireUnfencing(plan, subject, node, 'Device parameters changed');
}

function reload(plan: ActionPlan, subject: Subject, node: Node): void {
  if (!subject.isManaged || subject.isFailed) return;
  if (subject.hasPendingStart) {
    plan.action(subject, 'stop', { node, isOptional: false });
    return;
  }
  subject.isReloading = true;
  const draft = plan.action(subject, 'reload-agent', { node, isOptional: false });
  giveReason(draft, 'resource definition change');
  if (plan.clusterState.options.isLive && subject.of.allowsMigration) {
    // Reload before migrating. Otherwise the resource would arrive with its old parameters but be recorded as reloaded.
    for (const key of ['migrate_to_0', 'stop_0', 'demote_0'])
      plan.order({ draft }, { subject, key }, OrderFlag.ordered);
    return;
  }
  // A resource that is stopped or demoted anyway needs no reload.
  for (const key of ['stop_0', 'demote_0']) {
    plan.order({ draft }, { subject, key }, OrderFlag.ordered | OrderFlag.thenCancelsFirst);
  }
}

/** Clears the fail count, because failures under the previous definition no longer apply. */
function clearFailures(plan: ActionPlan, subject: Subject, node: Node): void {
  const { count } = failCount(plan.clusterState, primitive(subject), node, { isEffective: true });
  if (count !== 0) draftClearFailCount(plan, subject, node, 'action definition changed');
}

export function draftClearFailCount(
  plan: ActionPlan,
  subject: Subject,
  node: Node,
  reason: string,
): ReturnType<ActionPlan['action']> {
  const draft = plan.action(subject, 'clear_failcount', { node, isOptional: false });
  note(draft, 'op_no_wait', 'true');
  giveReason(draft, reason);
  return draft;
}

/** Runs the checks that were postponed until bundle containers had been assigned to nodes. */
export function checkPostponed(plan: ActionPlan, postponed: readonly PostponedEntry[]): void {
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

/**
 * For a connection that uses its host's name as its address: the node that the bundle's container is assigned to or
 * active on.
 */
export function hostNameFor(plan: ActionPlan, subject: Subject): string | undefined {
  if (!needsHost(plan, subject)) return undefined;
  const container = subject.bundle?.replicas.find((replica) => replica.remote === subject)?.container;
  return container?.assigned?.name ?? container?.of.activeNodes[0]?.name;
}

/** Clears the fail counts of removed resources before they stop, so that no stale attributes are left behind. */
export function clearRemovedFailures(plan: ActionPlan): void {
  if (!plan.clusterState.options.stopsRemoved) return;
  for (const root of plan.roots) {
    if (!root.of.isRemoved || !isPrimitive(root)) continue;
    for (const node of plan.clusterState.nodes) {
      if (!plan.isOnline(node)) continue;
      if (failCount(plan.clusterState, primitive(root), node, { isEffective: true }).count === 0) continue;
      const draft = draftClearFailCount(plan, root, node, 'it is removed');
      // On a remote node this ordering could deadlock: clearing may wait for a new connection, which waits for the
      // stop.
      if (node.kind !== 'member' && plan.clusterState.options.isLive) continue;
      plan.order({ draft }, { subject: root, key: 'stop_0' }, OrderFlag.ordered);
    }
  }
}
