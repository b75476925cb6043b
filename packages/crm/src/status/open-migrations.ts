/**
 * A live migration whose end is not known: the source's record of `migrate_to` may be all that names the node where the
 * resource is now. While it is *open* (under way, and then until a result of the resource from its target is delivered) it
 * must not vanish alone: the next plan would take the resource for stopped everywhere and start a second copy.
 *
 * So where a message takes an open record away (the source was fenced, came back without it, was cleaned up, or was told
 * to migrate elsewhere), all that is known of the resource on the old target goes with it. What is unknown is probed
 * before any start anywhere. A target that is lost cannot be probed, and would come back with what it knew before: there the
 * resource is noted as arrived, and becomes unknown when the node joins. Nothing here looks at a clock: the agreed order decides.
 *
 * While the source is a member and migrates, results from the target count for nothing, since the resource may arrive at any
 * moment; and a clean-up does not forget the migration.
 */
import type { Cib, NodeState, OperationRecord, ResourceHistory } from '@systole/cib';
import { notesArrivals } from '../context/feature-set.ts';
import { replicatedOption } from '../context/replicated-options.ts';
import { isPending, mayRun, newestOf, runsNothing } from './may-run.ts';
import { editNodeState, isLost, nodeState } from './node-state.ts';
import { withoutRecords } from './operations.ts';

/** A resource and a node where it may have arrived. */
export interface Arrival {
  readonly resource: string;
  readonly node: string;
}

const isDeparture = ({ operation, migrateTarget }: OperationRecord): boolean =>
  operation === 'migrate_to' && migrateTarget !== undefined;

const isOpen = (record: OperationRecord): boolean => isDeparture(record) && record.isClosed !== true;
const isUnderWay = (record: OperationRecord): boolean => isDeparture(record) && isPending(record);

/** Whether the migration that the source was ordered under this key is open. */
export const isOpenMigration = (cib: Cib, source: string, transitionKey: string): boolean =>
  nodeState(cib, source)?.history.some(({ operations }) =>
    operations.some((record) => isOpen(record) && record.transitionKey === transitionKey),
  ) === true;

/** A member is migrating the resource away: its result is the next that is known, and means little without what came before. */
export const isSending = ({ inCluster }: NodeState, { operations }: ResourceHistory): boolean =>
  inCluster === 'true' && operations.some(isUnderWay);

/**
 * A service is being sent to the node, or has been and was not heard of there. It arrives whether or not the node's daemon knows,
 * also after everything there was stopped.
 */
export const mayReceive = (cib: Cib, node: string): boolean =>
  cib.status.nodes.some(({ history }) =>
    history.some(
      ({ agent, operations }) =>
        !runsNothing(agent) &&
        operations.some(
          (record) =>
            record.migrateTarget === node &&
            isOpen(record) &&
            (isPending(record) || newestOf(operations.filter(({ intervalMs }) => intervalMs === 0)) === record),
        ),
    ),
  );

/** A result from `target` tells how the resource is there, whatever it says: migrations that were sent there are over. */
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
 * The source has started the resource, which is ordered only when it is known not to run on any member. Left open, an earlier
 * migration would count as arrived when its target leaves, and that node be fenced (simulator, with migrations, seed 1605197). Of a
 * target that is away nothing is known, if there is no fencing (seed 1605531).
 */
export function withDeparturesOver(cib: Cib, source: string, resource: string): Cib {
  const isOver = (record: OperationRecord): boolean =>
    isOpen(record) && !isUnderWay(record) && nodeState(cib, record.migrateTarget ?? '')?.inCluster === 'true';
  const operations = nodeState(cib, source)?.history.find(({ id }) => id === resource)?.operations ?? [];
  return operations.some(isOver) ? withClosed(cib, source, resource, isOver) : cib;
}

/**
 * A node joins with what it knows: of a resource that is on its way there, or from there, nothing counts that its target has
 * said; and what it has sent is over if that was known.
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
    // The members have started anew since, and nobody knows whether the target has told (simulator, with migrations, seed 720).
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
 * A node has left cleanly while resources were migrating there: no daemon stops them when they arrive. They count as running
 * there, like those that it left running in maintenance.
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

/** No executor has made it. */
const isNotedArrival = ({ operation, callId }: OperationRecord): boolean =>
  operation === 'migrate_from' && callId === 0;

interface Outdated {
  readonly cib: Cib;
  /** Of these nothing is known any more. */
  readonly arrivals: readonly Arrival[];
}

/** A node that joins knows nothing of what was noted as arrived while it was away (simulator, with migrations, seed 1705039). */
export function withoutNotedArrivals(before: Cib, joined: Cib, node: string): Outdated {
  const own = nodeState(joined, node)?.history ?? [];
  const arrivals = (nodeState(before, node)?.history ?? [])
    .filter(({ id, operations }) => operations.some(isNotedArrival) && own.some((one) => one.id === id && !mayRun(one)))
    .map(({ id }) => ({ resource: id, node }));
  return { cib: arrivals.reduce((cib, { resource }) => withoutRecords(cib, node, resource), joined), arrivals };
}

interface LostMigration extends Arrival {
  readonly agent: ResourceHistory['agent'];
  readonly sent: OperationRecord;
}

/** What a message has made of `before`, without records that a lost migration has outdated. */
export function withOpenMigrations(before: Cib, after: Cib, features: number): Outdated {
  const isNoted = features >= notesArrivals;
  if (before.status.nodes === after.status.nodes) return { cib: after, arrivals: [] };
  const arrivals: LostMigration[] = [];
  for (const [index, state] of before.status.nodes.entries()) {
    // A state keeps its place; only what the message has touched is another object now.
    if (after.status.nodes[index] === state) continue;
    const told = nodeState(after, state.name ?? state.id);
    const isUnread =
      isNoted &&
      told !== undefined &&
      isLost(told) &&
      !isLost(state) &&
      !replicatedOption(after, 'fencing-enabled', features);
    const now = isUnread ? stillSending(told) : told;
    for (const [position, entry] of state.history.entries())
      if (now?.history[position] !== entry) arrivals.push(...lostArrivals(entry, now));
  }
  if (arrivals.length === 0) return { cib: after, arrivals };
  const away = isNoted ? arrivals.filter((one) => needsNote(nodeState(after, one.node), one)) : [];
  const unknown = arrivals
    .filter((one) => !away.includes(one) && canForget(nodeState(after, one.node), one.resource))
    .map(({ resource, node }) => ({ resource, node }));
  const noted = away.reduce(
    (left, { node, resource: id, agent, sent }) => withArrived(left, node, { id, agent }, sent),
    after,
  );
  const cib = unknown.reduce((left, { node, resource }) => withoutKnown(left, node, resource), noted);
  // From there it may have gone on, and that record has gone now.
  const further = withOpenMigrations(after, cib, features);
  return { cib: further.cib, arrivals: [...unknown, ...further.arrivals] };
}

/**
 * Without fencing nobody reads what is known of a lost node, so that what it has sent is lost with it (simulator, with migrations,
 * seed 1764218). Not what it may be sending still: a probe of the target would come too early (seed 1605531).
 */
const stillSending = (state: NodeState): NodeState => ({
  ...state,
  history: state.history.filter(({ operations }) => operations.some(isUnderWay)),
});

/** Targets that open records named and no record names any more. */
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

/** The target is lost, and what is known of it does not say already that the resource may run there. */
const needsNote = (target: NodeState | undefined, { resource, agent }: LostMigration): boolean =>
  target !== undefined &&
  isLost(target) &&
  !runsNothing(agent) &&
  !target.history.some((entry) => entry.id === resource && mayRun(entry));

/** On a node that is not here nothing can be probed: what may run there stays known. */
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
