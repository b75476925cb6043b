/**
 * Tracks live migrations whose outcome is unknown. The source's `migrate_to` record may be the only one that names the
 * node on which the resource now runs. A migration is *open* while it is in progress, and then until a result for the
 * resource is delivered from its target. An open record must not simply disappear, or the next plan would consider the
 * resource stopped everywhere and start a second copy.
 *
 * A message may remove an open record because the source was fenced, rejoined without it, was cleaned up, or was
 * instructed to migrate elsewhere. The resource's history on the old target is then removed too, and an unknown state
 * is probed before any start. A lost target cannot be probed, and would rejoin with its old history, so the resource is
 * recorded there as arrived and becomes unknown when the node joins. Only the total order matters; no clock is
 * involved.
 *
 * While the source is a member and is migrating, results from the target are ignored, because the resource may arrive
 * at any moment. A cleanup does not remove the migration either.
 */
import { clusterOption, type Cib, type NodeState, type OperationRecord, type ResourceHistory } from '@systole/cib';
import { isPending, mayRun, newestOf, runsNothing } from './may-run.ts';
import { editNodeState, isLost, nodeState } from './node-state.ts';
import { lastFailureId, withoutRecords } from './operations.ts';

/** A resource, and a node at which it may have arrived. */
export interface Arrival {
  readonly resource: string;
  readonly node: string;
}

const isDeparture = ({ operation, migrateTarget }: OperationRecord): boolean =>
  operation === 'migrate_to' && migrateTarget !== undefined;

const isOpen = (record: OperationRecord): boolean => isDeparture(record) && record.isClosed !== true;
const isUnderWay = (record: OperationRecord): boolean => isDeparture(record) && isPending(record);

/** Whether the source's migration with this transition key is open. */
export const isOpenMigration = (cib: Cib, source: string, transitionKey: string): boolean =>
  nodeState(cib, source)?.history.some(({ operations }) =>
    operations.some((record) => isOpen(record) && record.transitionKey === transitionKey),
  ) === true;

/**
 * Whether a member is migrating the resource away. Its history must be kept, because the coming result is meaningless
 * without it.
 */
export const isSending = ({ inCluster }: NodeState, { operations }: ResourceHistory): boolean =>
  inCluster === 'true' && operations.some(isUnderWay);

/**
 * Whether a resource is being migrated to the node, or was and has not been reported there. It arrives whether or not
 * the node's daemon knows, even after everything else there has been stopped.
 */
export const mayReceive = (cib: Cib, node: string, counts: (resource: string) => boolean): boolean =>
  cib.status.nodes.some(({ history }) =>
    history.some(
      ({ id, agent, operations }) =>
        !runsNothing(agent) &&
        counts(id) &&
        operations.some(
          (record) =>
            record.migrateTarget === node &&
            isOpen(record) &&
            (isPending(record) || newestOf(operations.filter(({ intervalMs }) => intervalMs === 0)) === record),
        ),
    ),
  );

/** Closes the migrations to `target`, because any result from there establishes the resource's state on it. */
export function withArrivalKnown(cib: Cib, target: string, resource: string): Cib {
  let after = cib;
  for (const { name, id, inCluster, history } of cib.status.nodes) {
    const operations = history.find((one) => one.id === resource)?.operations.filter(isOpen) ?? [];
    const sent = operations.filter(({ migrateTarget }) => migrateTarget === target);
    if (sent.length === 0) continue;
    if (inCluster === 'true' && sent.some(isUnderWay)) return withoutKnown(cib, target, resource);
    after = withClosed(after, name ?? id, resource, (record) => sent.includes(record) && !isUnderWay(record));
  }
  return after;
}

/**
 * Closes earlier migrations once the source has started the resource, which happens only if it is known not to run on
 * any member. A migration left open would count as arrived when its target leaves, and that node would be fenced.
 * Migrations to absent targets stay open, because without fencing their state is unknown.
 */
export function withDeparturesOver(cib: Cib, source: string, resource: string): Cib {
  const isOver = (record: OperationRecord): boolean =>
    isOpen(record) && !isUnderWay(record) && nodeState(cib, record.migrateTarget ?? '')?.inCluster === 'true';
  const operations = nodeState(cib, source)?.history.find(({ id }) => id === resource)?.operations ?? [];
  return operations.some(isOver) ? withClosed(cib, source, resource, isOver) : cib;
}

/**
 * Reconciles a joining node's history. For a resource that is migrating to or from it, the target's results are
 * discarded. The node's own migrations are closed if the cluster already knew them to be over.
 */
export function withJoinedHistory(before: Cib, joined: Cib, node: string): Cib {
  const own = nodeState(joined, node)?.history ?? [];
  const onTheWay = [
    ...joined.status.nodes.flatMap(({ inCluster, history }) =>
      inCluster === 'true' ? underWay(history).filter((arrival) => arrival.node === node) : [],
    ),
    ...underWay(own),
  ];
  const after = onTheWay.reduce((cib, arrival) => withoutKnown(cib, arrival.node, arrival.resource), joined);
  return own.reduce((cib, { id, operations }) => {
    if (!operations.some(isOpen)) return cib;
    const known = nodeState(before, node)?.history.find((one) => one.id === id)?.operations;
    // The members have restarted since, so it is unknown whether the target has reported.
    if (known === undefined) return cib;
    const wasOpen = new Set(known.filter(isOpen).map(({ migrateTarget }) => migrateTarget));
    return withClosed(
      cib,
      node,
      id,
      (record) => isOpen(record) && !isUnderWay(record) && !wasOpen.has(record.migrateTarget),
    );
  }, after);
}

const underWay = (history: readonly ResourceHistory[]): readonly Arrival[] =>
  history.flatMap(({ id: resource, operations }) =>
    operations.filter(isUnderWay).map(({ migrateTarget: node = '' }) => ({ resource, node })),
  );

/**
 * Handles a node that has left cleanly while resources were migrating to it. No daemon will stop them when they arrive,
 * so they count as running there, like resources left in maintenance.
 */
export const withArrivalsLeftBehind = (before: Cib, after: Cib, target: string): Cib =>
  before.status.nodes.reduce(
    (cib, { history }) =>
      history.reduce((left, { id, agent, operations }) => {
        const sent = operations.find((record) => isOpen(record) && record.migrateTarget === target);
        return sent === undefined ? left : withArrived(left, target, { id, agent }, sent);
      }, cib),
    after,
  );

const withArrived = (
  cib: Cib,
  target: string,
  resource: Pick<ResourceHistory, 'id' | 'agent'>,
  { isClosed: _isClosed, ...sent }: OperationRecord,
): Cib =>
  editNodeState(cib, target, (state) => {
    const operation = 'migrate_from';
    const key = `${resource.id}_${operation}_0`;
    const arrived = { ...sent, id: key, key, operation, callId: 0, exitCode: 0, status: 0, onNode: target };
    const others = state.history.filter(({ id }) => id !== resource.id);
    return { ...state, history: [...others, { ...resource, operations: [arrived] }] };
  });

/** Whether the record is a synthetic arrival, which no executor produced. */
const isNotedArrival = ({ operation, callId }: OperationRecord): boolean =>
  operation === 'migrate_from' && callId === 0;

export interface OpenMigration {
  readonly id: string;
  readonly resource: string;
  readonly source: string;
  readonly target: string;
  /** The source is no longer sending. */
  readonly isOver: boolean;
}

/** The migrations whose target has not reported, including those of which only a synthetic arrival remains. */
export const openMigrations = ({ status }: Cib): readonly OpenMigration[] =>
  status.nodes.flatMap(({ history }) =>
    history.flatMap(({ id: resource, agent, operations }) =>
      operations
        .filter((record) => (isOpen(record) || isNotedArrival(record)) && !runsNothing(agent))
        .map((record) => {
          const { transitionKey = '', migrateSource: source = '', migrateTarget: target = '' } = record;
          return { id: `${resource}/${transitionKey}`, resource, source, target, isOver: !isPending(record) };
        }),
    ),
  );

interface Outdated {
  readonly cib: Cib;
  /** The resources whose state on these nodes is now unknown. */
  readonly arrivals: readonly Arrival[];
}

/**
 * Clears a joining node's history of resources that may have arrived without its knowledge. Those are the ones that were
 * recorded as arrived while it was absent. A remote node can also outlive all members, and with them every record of a
 * migration, so its word that a resource is stopped counts only if the cluster remembers the same resource there.
 */
export function withoutNotedArrivals(before: Cib, joined: Cib, node: string): Outdated {
  const known = nodeState(before, node);
  const isDoubted = known?.isRemote === true;
  const mayHaveArrived = ({ id, operations }: ResourceHistory): boolean =>
    known?.history.find((one) => one.id === id)?.operations.some(isNotedArrival) ??
    (isDoubted && !operations.some((record) => isPending(record) || isOpen(record) || record.id === lastFailureId(id)));
  const wasLost = known !== undefined && isLost(known);
  const arrivals = (nodeState(joined, node)?.history ?? [])
    .filter((entry) => !mayRun(entry) && (mayHaveArrived(entry) || (wasLost && isAbandoned(before, entry.id, node))))
    .map(({ id }) => ({ resource: id, node }));
  return { cib: arrivals.reduce((cib, { resource }) => withoutRecords(cib, node, resource), joined), arrivals };
}

/** Without fencing, the source of a migration takes the resource back although its lost target has never reported. */
const isAbandoned = ({ status }: Cib, resource: string, target: string): boolean =>
  status.nodes.some(({ history }) => {
    const operations = history.find(({ id }) => id === resource)?.operations ?? [];
    const sent = operations.find((record) => isOpen(record) && !isPending(record) && record.migrateTarget === target);
    const isReturn = (record: OperationRecord): boolean =>
      ['start', 'migrate_from'].includes(record.operation) &&
      (isPending(record) || record.callId > (sent?.callId ?? 0));
    return sent !== undefined && operations.some(isReturn);
  });

interface LostMigration extends Arrival {
  readonly agent: ResourceHistory['agent'];
  readonly sent: OperationRecord;
}

/** Returns `after` without the records that a migration lost since `before` has invalidated. */
export function withOpenMigrations(before: Cib, after: Cib): Outdated {
  if (before.status.nodes === after.status.nodes) return { cib: after, arrivals: [] };
  const arrivals: LostMigration[] = [];
  for (const [index, state] of before.status.nodes.entries()) {
    // Node states keep their index, and only those that the message touched are new objects.
    if (after.status.nodes[index] === state) continue;
    const updated = nodeState(after, state.name ?? state.id);
    const isUnread =
      updated !== undefined &&
      isLost(updated) &&
      !isLost(state) &&
      !clusterOption(after.configuration, 'fencing-enabled');
    const now = isUnread ? stillSending(updated) : updated;
    for (const [position, entry] of state.history.entries())
      if (now?.history[position] !== entry) arrivals.push(...lostArrivals(entry, now));
  }
  if (arrivals.length === 0) return { cib: after, arrivals };
  const away = arrivals.filter((one) => needsNote(nodeState(after, one.node), one));
  const unknown = arrivals
    .filter((one) => !away.includes(one) && canForget(nodeState(after, one.node), one.resource))
    .map(({ resource, node }) => ({ resource, node }));
  const noted = away.reduce(
    (left, { node, resource: id, agent, sent }) => withArrived(left, node, { id, agent }, sent),
    after,
  );
  const cib = unknown.reduce((left, { node, resource }) => withoutKnown(left, node, resource), noted);
  // The resource may have migrated onwards from there, and that record has now been removed too.
  const further = withOpenMigrations(after, cib);
  return { cib: further.cib, arrivals: [...unknown, ...further.arrivals] };
}

/**
 * Without fencing, a lost node's history is ignored, so its completed migrations are lost with it. Those still in
 * progress are kept, because a probe of the target would come too early.
 */
const stillSending = (state: NodeState): NodeState => ({
  ...state,
  history: state.history.filter(({ operations }) => operations.some(isUnderWay)),
});

/** The targets of open migrations that no record names any more. */
function lostArrivals(
  { id: resource, agent, operations }: ResourceHistory,
  now: NodeState | undefined,
): readonly LostMigration[] {
  const open = operations.filter(isOpen);
  if (open.length === 0) return [];
  const left = now?.history.find((one) => one.id === resource)?.operations.filter(isDeparture) ?? [];
  return open.flatMap((sent): readonly LostMigration[] => {
    const node = sent.migrateTarget;
    const isNamed = left.some(({ migrateTarget }) => migrateTarget === node);
    return node === undefined || isNamed ? [] : [{ resource, node, agent, sent }];
  });
}

/** Whether the target is lost, and its history does not already show that the resource may be running there. */
const needsNote = (target: NodeState | undefined, { resource, agent }: LostMigration): boolean =>
  target !== undefined &&
  isLost(target) &&
  !runsNothing(agent) &&
  !target.history.some((entry) => entry.id === resource && mayRun(entry));

/**
 * Whether a history may be cleared. An absent node cannot be probed, so the history of anything that may be running
 * there is kept.
 */
const canForget = (state: NodeState | undefined, resource: string): boolean =>
  state?.history.some(
    (entry) => entry.id === resource && !isSending(state, entry) && (state.inCluster === 'true' || !mayRun(entry)),
  ) === true;

const withoutKnown = (cib: Cib, node: string, resource: string): Cib =>
  canForget(nodeState(cib, node), resource) ? withoutRecords(cib, node, resource) : cib;

const withClosed = (cib: Cib, node: string, resource: string, isOver: (record: OperationRecord) => boolean): Cib =>
  editNodeState(cib, node, (state) => ({
    ...state,
    history: state.history.map((entry) =>
      entry.id === resource && entry.operations.some(isOver)
        ? {
            ...entry,
            operations: entry.operations.map((record) => (isOver(record) ? { ...record, isClosed: true } : record)),
          }
        : entry,
    ),
  }));
