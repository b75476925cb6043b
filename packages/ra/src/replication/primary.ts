/** The steps of a primary: it maintains the record of its standbys, and the gate that makes writes depend on them. */
import { nodesWith } from './copy-record.ts';
import { type Member, scores, type Server, standbysInSync, type Steps, type View, wordsOf } from './member.ts';
import { nextRecord, type ReplicationRecord, storedFormOf } from './record.ts';
import {
  type Gate,
  isBoundExceeded,
  nextAwaited,
  requiredOf,
  seenWithin,
  type Standbys,
  surveyStandbys,
  synchronousStandbys,
  unattainable,
  union,
  type Voting,
} from './standbys.ts';
import { notePrimary } from './stored-receipt.ts';
import { boundAmong, replaceRecord } from './stored-record.ts';

const handoverPollMs = 10;

/** The times in the marks KIND.NODE. */
export const timesOf = ({ marks }: Member, kind: 'in-sync' | 'leaving'): ReadonlyMap<string, number> =>
  new Map(
    [...marks.keys()]
      .filter((name) => name.startsWith(`${kind}.`))
      .map((name) => [name.slice(kind.length + 1), Number(marks.get(name))]),
  );

const awaitedBy = ({ marks }: Member): readonly string[] => union(wordsOf(marks.get('awaited')));

/** `required` is NaN if a change was interrupted. */
function gateOf(member: Member): Gate {
  const { marks, driver } = member;
  const required = Number(marks.get('required') ?? requiredOf(driver.guarantee, awaitedBy(member)));
  return { admitted: wordsOf(marks.get('admitted')), required: marks.has('changing') ? Number.NaN : required };
}

/** Returns false if the server refuses the gate. */
export function* applyGate(member: Member, gate: Gate, awaited: readonly string[]): Steps<boolean> {
  const { driver, marks } = member;
  const before = gateOf(member);
  if (gate.required !== before.required || gate.admitted.join() !== before.admitted.join()) {
    marks.delete('barrier');
    marks.set('changing', '');
    marks.set('admitted', union(before.admitted, gate.admitted).join(' '));
    if (!(yield* driver.setGate(gate))) {
      if (driver.guarantee === 'asynchronous' && !Number.isNaN(before.required)) marks.delete('changing');
      return false;
    }
    marks.set('admitted', gate.admitted.join(' '));
  }
  marks.set('awaited', awaited.join(' '));
  if (gate.required === requiredOf(driver.guarantee, awaited)) marks.delete('required');
  else marks.set('required', String(gate.required));
  marks.delete('changing');
  return true;
}

/**
 * Returns the record, or undefined if the cluster has not confirmed it. Such a write may still take effect, so the next one is sent even
 * if the record seems to be right, and differs from it.
 */
function* writeRecord(
  member: Member,
  server: Pick<Server, 'lineage' | 'offset'>,
  view: View,
  { inSync, voters }: Voting['recorded'],
): Steps<ReplicationRecord | undefined> {
  const [{ self, driver, marks, now }, { record }] = [member, view];
  if (driver.guarantee === 'synchronous' && inSync.some((node) => !voters.includes(node)))
    throw new Error(`a standby that is in sync is not a voter: ${inSync.join()}`);
  const next = nextRecord(record, server, { members: [self, ...inSync], voters }, marks.has('forced'));
  const isRepeated = marks.has('unconfirmed');
  if (next === record && !isRepeated) return record;
  // After a restart, the position in a lineage that was never recorded would count for nothing.
  const isNewTerm = next.term !== record.term;
  if (!isNewTerm) yield* driver.checkpoint(true);
  marks.set('unconfirmed', '');
  const { copies, details } = storedFormOf(next);
  const repeated = isRepeated && { repeated: String(now()) };
  if (!(yield* replaceRecord(member, view, { copies, details: { ...details, ...repeated } }))) return undefined;
  marks.delete('unconfirmed');
  if (isNewTerm) yield* driver.checkpoint(true);
  return next;
}

function survey(member: Member, server: Server, view: View, leaving: readonly string[]): Standbys {
  const { self, driver, marks, maxLagMs } = member;
  const before = timesOf(member, 'in-sync');
  const standbys = surveyStandbys({
    guarantee: driver.guarantee,
    now: member.now(),
    maxLagMs,
    replicas: server.replicas.filter(({ node }) => node !== self && !leaving.includes(node)),
    earlierOffset: Number(marks.get('offset') ?? server.offset),
    known: [...view.record.members, ...view.reports.keys()],
    awaited: awaitedBy(member),
    sightings: before,
  });
  marks.set('offset', String(server.offset));
  for (const node of before.keys()) if (!standbys.sightings.has(node)) marks.delete(`in-sync.${node}`);
  for (const [node, at] of standbys.sightings) marks.set(`in-sync.${node}`, String(at));
  return standbys;
}

function votingOf(
  member: Member,
  server: Server,
  view: View,
  current: readonly string[],
  leaving: readonly string[],
): Voting {
  const { self, marks, isStrict } = member;
  const { history, members, voters } = view.record;
  if (server.required !== undefined && server.required !== gateOf(member).required) {
    marks.delete('barrier');
    marks.set('changing', '');
  }
  const gate = gateOf(member);
  // A server that announces anything does not replicate.
  const following = [...view.reports.keys()].filter((node) => !view.announcements.has(node));
  // A failover would wait for a voter that has stopped, so that one does not get the maximum lag to return.
  const isRunning = (node: string): boolean =>
    server.replicas.some((one) => one.node === node) ||
    (view.reports.has(node) && view.announcements.get(node) !== 'loading');
  if (gate.required > 0 && !marks.has('barrier')) marks.set('barrier', String(server.offset));
  return {
    recorded: history[0] === server.lineage ? { inSync: members.slice(1), voters } : { inSync: [], voters: [] },
    gate,
    barrier: marks.has('barrier') ? Number(marks.get('barrier')) : undefined,
    replicas: server.replicas,
    current,
    wanted: union(following, current.filter(isRunning)).filter((node) => node !== self && !leaving.includes(node)),
    isStrict,
  };
}

/** `record` is undefined if it could not be written. A voter is admitted, and writes stop waiting, only after that. */
function synchronousGate(
  { gate, wanted, isStrict }: Voting,
  record: ReplicationRecord | undefined,
  awaited: readonly string[],
): Gate {
  if (record === undefined) {
    const admitted = gate.admitted.filter((node) => wanted.includes(node));
    return { admitted, required: gate.required === 0 && awaited.length === 0 && !isStrict ? 0 : 1 };
  }
  if (wanted.some((node) => !record.voters.includes(node))) throw new Error('a voter has not been recorded');
  return { admitted: wanted, required: isStrict || awaited.length > 0 || record.members.length > 1 ? 1 : 0 };
}

export interface PrimaryState {
  /** Undefined if the cluster has not confirmed it. */
  readonly record: ReplicationRecord | undefined;
  /** False if the server refuses the gate, and so would keep writing in a split brain. */
  readonly isGuarded: boolean;
}

/** A promotion shows that no other server is promoted, so writes need not depend on the former members. */
export function* tendPrimary(member: Member, server: Server, view: View, isPromotion = false): Steps<PrimaryState> {
  const { self, driver, cluster, maxLagMs } = member;
  // Writes stop depending on a standby before its data is replaced.
  const rejoining = nodesWith(view.stored.requests, 'rejoin');
  for (const node of rejoining) member.marks.delete(`in-sync.${node}`);
  const leaving = union(seenWithin(timesOf(member, 'leaving'), member.now(), maxLagMs), rejoining);
  const standbys = survey(member, server, view, leaving);
  const { current } = standbys;
  const voting = driver.guarantee === 'synchronous' ? votingOf(member, server, view, current, leaving) : undefined;
  if (view.record.history[0] === server.lineage) yield* driver.checkpoint(false);
  const chosen = voting ? synchronousStandbys(voting) : { inSync: current, voters: [] };
  const record = yield* writeRecord(member, server, view, chosen);
  if (record !== undefined) yield* notePrimary(member, record, server);

  const former = isPromotion ? [] : view.record.members.filter((node) => node !== self);
  const isDropped = (node: string): boolean => record?.members.includes(node) === false && !current.includes(node);
  const excluded = yield* boundAmong(member, union(awaitedBy(member), former).filter(isDropped));
  const awaited = nextAwaited(standbys, awaitedBy(member), former, excluded);
  const isRefusing = record === undefined && isBoundExceeded(view.record, standbys);
  const gate = voting
    ? synchronousGate(voting, record, awaited)
    : { admitted: [], required: isRefusing ? unattainable : requiredOf('asynchronous', awaited) };
  const isGuarded = yield* applyGate(member, gate, awaited);

  // Standbys follow only a primary that is recorded.
  if ((record ?? view.record).members[0] === self && view.announcements.get(self) !== 'primary')
    yield* cluster.announce('primary');
  yield* cluster.setScore(scores.primary);
  return { record, isGuarded };
}

/** While the primary refuses the agent, the standbys report on their links. One that loses its link must still leave the record. */
export function* tendUnreadablePrimary(member: Member, view: View): Steps {
  const { members, voters, history, floor } = view.record;
  const [lineage] = history;
  if (members[0] !== member.self || lineage === undefined) return;
  for (const node of standbysInSync(member, view))
    if (members.includes(node)) member.marks.set(`in-sync.${node}`, String(member.now()));
  const current = seenWithin(timesOf(member, 'in-sync'), member.now(), member.maxLagMs);
  const inSync = members.slice(1).filter((node) => current.includes(node));
  yield* writeRecord(member, { lineage, offset: floor }, view, { inSync, voters });
}

/** Holds back writes until the standbys have everything. One that has not within the maximum lag is no longer in sync. */
export function* handOver(member: Member, view: View, spareMs: number): Steps {
  const { record } = view;
  const { driver, maxLagMs, now } = member;
  yield* driver.pauseWrites(maxLagMs + spareMs);
  for (const end = now() + maxLagMs; ; yield* member.sleep(handoverPollMs)) {
    const server = yield* driver.observe();
    const streaming = server.replicas.filter(({ node }) => node !== member.self && record.members.includes(node));
    const complete: string[] = [];
    // A standby may confirm its offset only once a second.
    for (const { node, offset } of streaming)
      if (offset >= server.offset || ((yield* driver.offsetOf(node)) ?? -1) >= server.offset) complete.push(node);
    if (complete.length < streaming.length && now() < end) continue;
    yield* driver.checkpoint(false);
    if ((yield* writeRecord(member, server, view, { inSync: union(complete), voters: record.voters })) === undefined)
      throw new Error('cannot record the replicas that are in sync');
    return;
  }
}
