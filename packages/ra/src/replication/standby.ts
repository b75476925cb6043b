/** The steps of a standby: it follows the primary if there is one, and otherwise takes part in the election. */
import { type Election, type Objection, objectionTo, objectionWithoutPrimary } from './election.ts';
import { roundedLag } from './lags.ts';
import {
  type Member,
  otherPrimary,
  type Provenance,
  report,
  scores,
  type Server,
  standbysInSync,
  type Steps,
  type View,
  wordsOf,
} from './member.ts';
import { lastCurrentAt, mayHaveSoleCopy } from './receipt.ts';
import { type Announcement, formatAnnouncement } from './record.ts';
import { type Kept, planRejoin, planRequestedRejoin } from './rejoin.ts';
import { acceptMovedData, noteRecord, noteStandby, raiseFloor, restoreRecord } from './stored-receipt.ts';
import { endRequest, isRequested } from './stored-record.ts';

/** A new link is usually established within this time, so that the same operation can report it. */
const linkWaitMs = 250;
const linkPollMs = 25;

/** Ends the report of a standby that is not in sync, but would count in an election as one that has kept running. */
const intactCode = ' [code=intact]';

const withCode = ({ driver }: Member, state: string, isIntact: boolean): string =>
  isIntact && driver.guarantee === 'synchronous' ? state + intactCode : state;

/** It can neither publish a position nor follow a primary yet. */
const isBusy = ({ isLoading, isApplying }: Server): boolean => isLoading && isApplying !== true;

const provenanceOf = ({ self, marks }: Member, { record }: View): Provenance => ({
  record,
  isMember: record.members.includes(self),
  isSynchronized: marks.has('synchronized'),
});

/** A synchronous standby may have lost writes that it had acknowledged, until it has reached the offset in the mark `target`. */
function noteLink({ marks }: Member, { link, offset }: Server): void {
  const [, target = 0] = wordsOf(marks.get('target'));
  if (link !== 'down' && offset >= Number(target)) marks.set('synchronized', '');
}

function* finalPosition(member: Member, server: Server, view: View): Steps<Announcement> {
  const { driver, marks } = member;
  let detached = server;
  if (!server.isLoading) {
    noteLink(member, server);
    if (marks.has('following') || server.upstream !== undefined || server.isPrimary) {
      yield* driver.detach();
      detached = yield* driver.observe();
    }
  }
  if (isBusy(detached)) return 'loading';
  marks.delete('following');
  if (detached.isLoading) marks.set('applying', '');
  else marks.delete('applying');
  return yield* driver.position(provenanceOf(member, view));
}

function* announcePosition(member: Member, server: Server, earlier: View): Steps<View> {
  const position = yield* finalPosition(member, server, earlier);
  const view = typeof position === 'object' ? yield* raiseFloor(member, earlier, position) : earlier;
  if (typeof position === 'object') acceptMovedData(member, view, position);
  const announced = view.announcements.get(member.self);
  if (announced !== undefined && formatAnnouncement(announced) === formatAnnouncement(position)) return view;
  if (!(yield* member.cluster.announce(position))) throw new Error('cannot publish the replication position');
  return yield* member.cluster.read();
}

const electionOf = ({ driver, isStrict, marks, meta }: Member, view: View): Election => ({
  ...view,
  guarantee: driver.guarantee,
  isStrict,
  expected: Number(marks.get('expected') ?? meta['clone_max'] ?? 1),
});

/**
 * Stops replication, and announces the position. Returns a view that includes it. The others need not wait while this server applies its
 * backlog, and it waits for that itself only if it could be promoted.
 */
export function* enterElection(member: Member, server: Server, earlier: View): Steps<View> {
  const { self, driver, cluster, marks } = member;
  const view = yield* announcePosition(member, server, yield* restoreRecord(member, earlier));
  if (!marks.has('applying')) return view;
  const isCandidate = view.record.members.includes(self) || objectionTo(electionOf(member, view), self) === undefined;
  if (!isCandidate && !isRequested(member, view, 'promote')) return view;
  yield* driver.detach();
  return yield* announcePosition(member, yield* driver.observe(), yield* cluster.read());
}

const serviceOf = ({ meta, resource }: Member): string => meta['systole_service'] || resource;

const describeMount = ({ marks }: Member): string => `${marks.get('unmounted')} is not mounted`;

export function objectionIn(member: Member, view: View, isForced: boolean): Objection | undefined {
  const { self, marks } = member;
  if (view.announcements.get(self) === 'loading' || marks.has('applying'))
    return { text: 'it is loading its data', awaits: 'election' };
  if (isForced) return undefined;
  return marks.has('unmounted')
    ? { text: describeMount(member), awaits: 'data' }
    : objectionTo(electionOf(member, view), self);
}

function describe(member: Member, view: View, { text, awaits, newer }: Objection): string {
  const override = `systole service promote ${serviceOf(member)} ${member.self}`;
  if (awaits === 'election') return `catching-up: ${text}`;
  if (awaits === 'servers')
    return `catching-up: ${text}. If fewer nodes run the database, set clone-max. To use this server's data, run: ${override}`;
  const [current] = standbysInSync(member, view);
  if (current !== undefined) return `broken: ${text}; ${current} has the current data`;
  return newer === undefined
    ? `broken: ${text}; if the newer data is permanently lost, run: ${override}`
    : `broken: ${text}; ${newer} has newer data`;
}

/** While only an operator can promote the server, the mark `current-at` tells them the age of its data. */
function noteAge({ self, marks, receipts }: Member, { announcements, record }: View, isBlocked: boolean): void {
  const own = announcements.get(self);
  const at = isBlocked && typeof own === 'object' ? lastCurrentAt(receipts.read(), record, own) : undefined;
  if (at === undefined) marks.delete('current-at');
  else marks.set('current-at', String(at));
}

/** The score comes first, because a command that sees the report may move the primary immediately. */
export function* vote(member: Member, view: View): Steps {
  const isForced = isRequested(member, view, 'promote');
  const objection = objectionIn(member, view, isForced);
  yield* member.cluster.setScore(objection ? scores.never : isForced ? scores.primary : scores.standby);
  yield* report(member, view, objection ? describe(member, view, objection) : 'in-sync');
  noteAge(member, view, objection !== undefined && objection.awaits !== 'election');
}

function* leaveElection({ self, cluster }: Member, view: View): Steps {
  if (view.announcements.has(self) && !(yield* cluster.announce(undefined)))
    throw new Error('cannot withdraw the replication position');
}

/** An operator has asked for a new copy, and the primary no longer depends on this server. A strict one may never release it. */
const mayRejoin = (member: Member, view: View): boolean =>
  isRequested(member, view, 'rejoin') &&
  (member.isStrict || ![...view.record.members, ...view.record.voters].includes(member.self));

/** Whether the primary would refuse writes for as long as this server does not replicate. */
const isIndispensable = ({ self, needsStandby }: Member, { reports }: View, primary: string): boolean =>
  needsStandby &&
  [...reports].every(([node, state]) => node === self || node === primary || state.startsWith('broken'));

/** A copy would fill the disk below the mount point, and disappear under the next mount. Returns the report in that case. */
function refuseUnmounted(member: Member, view: View, primary: string): string | undefined {
  const { self, marks } = member;
  if (!marks.has('unmounted')) return undefined;
  if (!mayRejoin(member, view) && !isIndispensable(member, view, primary))
    return `broken: ${describeMount(member)}; mount it or, to copy the data without it, run: systole service rejoin ${serviceOf(member)} ${self}`;
  member.log(`${describeMount(member)}, so the data is copied to the file system below it`);
  marks.delete('unmounted');
  return undefined;
}

/** Returns why the server must not follow the primary. `isRequired`: the data is kept whole, even if that prevents all writes. */
function* keepData(
  member: Member,
  view: View,
  primary: string,
  kind: Kept,
  isRequired: boolean,
): Steps<string | undefined> {
  const failure = yield* member.driver.keep(kind, primary);
  if (failure === undefined) return undefined;
  if (kind === 'dataset' && (isRequired || !isIndispensable(member, view, primary)))
    return `broken: this server has other data than ${primary}, and ${failure}`;
  member.log(`cannot keep the ${kind === 'writes' ? 'writes' : 'data set'} that ${primary} may lack: ${failure}`);
  return kind === 'dataset' ? yield* keepData(member, view, primary, 'writes', false) : undefined;
}

/** Begins to replicate, unless that would destroy what may be the only copy of some data. Returns the report in that case. */
function* rejoin(member: Member, view: View, primary: string): Steps<string | undefined> {
  const { self, driver, marks } = member;
  const provenance = provenanceOf(member, view);
  const { relation, offset, cause, mayBeSoleCopy = false } = yield* driver.compare(primary, provenance);
  const position = yield* driver.position(provenance);
  const { term } = position;
  acceptMovedData(member, view, position);
  const unmounted = refuseUnmounted(member, view, primary);
  if (unmounted !== undefined) return unmounted;
  const isAsked = mayRejoin(member, view);
  // Only a primary that responds has an offset, or is known to contain this data.
  const hasResponded = relation !== 'unknown' || offset > 0;
  const isDiscarded = mayBeSoleCopy || term < view.record.forced;
  const plan = isAsked
    ? planRequestedRejoin(hasResponded)
    : planRejoin(driver.guarantee, relation, term, isDiscarded || mayHaveSoleCopy(member.receipts.read(), view.record));
  if (plan === undefined)
    return cause ? `broken: ${cause}` : `catching-up: waiting for ${primary} to accept this replica`;
  if (plan.keep !== undefined && !marks.has('kept')) {
    const isRequired = isAsked || term === 0 || (driver.guarantee === 'synchronous' && isDiscarded);
    const refusal = yield* keepData(member, view, primary, plan.keep, isRequired);
    if (refusal !== undefined) return refusal;
    marks.set('kept', '');
  }
  yield* leaveElection(member, view);
  if (driver.guarantee === 'synchronous') {
    if (plan.rebuild) marks.delete('synchronized');
    // The primary no longer relies on anything that this server has confirmed before, so it counts although it is still behind.
    else if (!view.record.voters.includes(self)) marks.set('synchronized', '');
    for (const name of ['following', 'applying']) marks.delete(name);
    marks.set('target', `${view.record.term} ${offset}`);
  }
  if (isAsked) {
    marks.delete('synchronized');
    // A strict primary may still list this server, so only its own report shows that the copy is incomplete.
    yield* member.cluster.setScore(scores.never);
    yield* report(member, view, `catching-up: copying the data from ${primary}`);
    if (driver.disownHistory) yield* driver.disownHistory();
  }
  yield* driver.follow(primary, plan.rebuild);
  marks.set('following', String(member.now()));
  if (isAsked) yield* endRequest(member, view, 'rejoin');
  return undefined;
}

/** Such a server announces that it is loading, so that it is no voter. A failover would have to wait for it. */
const cannotVote = ({ driver }: Member, server: Server): boolean =>
  driver.guarantee === 'synchronous' && (server.isCopying || server.isLoading || server.cannotSave);

function* awaitLink(member: Member): Steps<Server> {
  const { driver, now, sleep } = member;
  for (const end = now() + linkWaitMs; ; yield* sleep(linkPollMs)) {
    const server = yield* driver.observe();
    if (cannotVote(member, server)) yield* member.cluster.announce('loading');
    if (server.link !== 'down' || cannotVote(member, server) || now() >= end) return server;
  }
}

/** The mark `following` has the time at which the link was last working, or was first tried. */
function* describeLink({ driver, marks, now, maxLagMs }: Member, server: Server, primary: string): Steps<string> {
  if (server.cannotSave) return `broken: ${yield* driver.explain('save', primary)}`;
  if (server.isCopying || server.isLoading) return `catching-up: copying the data from ${primary}`;
  const lagS = Math.floor((now() - Number(marks.get('following'))) / 1000);
  if (lagS * 1000 <= maxLagMs) return `catching-up: synchronizing with ${primary}`;
  // The lag is rounded, because each change is replicated.
  return `broken lag=${lagS - (lagS % (lagS < 60 ? 10 : 60))}s: ${yield* driver.explain('link', primary)}`;
}

const describeBacklog = ({ backlogS = 0 }: Server): string =>
  roundedLag(backlogS) > 0 ? ` lag=${roundedLag(backlogS)}s` : '';

/** Why this server would not be promoted if the primary were lost now. */
function predictObjection(member: Member, view: View): string | undefined {
  const following = new Map(
    [...view.reports]
      .filter(([node]) => view.announcements.get(node) !== 'loading')
      .map(([node, state]) => [node, state.startsWith('in-sync') || state.endsWith(intactCode)]),
  );
  following.set(member.self, member.marks.has('synchronized'));
  return objectionWithoutPrimary(electionOf(member, view), following, member.self);
}

/** Publishes the election's verdict as the score, from which the cluster derives every prediction, and the reason as the report. */
function* publishVerdict(member: Member, server: Server, view: View, primary: string): Steps {
  const { self, cluster, marks, maxLagMs } = member;
  const objection = predictObjection(member, view);
  const isIntact = marks.has('synchronized') && !server.isLoading && !server.cannotSave;
  // A new primary records the former standbys before they have reconnected.
  const hasJoined = server.link !== 'down' || server.lineage === view.record.history[0];
  const isMember = isIntact && hasJoined && view.record.members.includes(self);
  // A promotion would first have to apply it.
  const hasBacklog = (server.backlogS ?? 0) * 1000 > maxLagMs;
  yield* cluster.setScore(isMember && objection === undefined && !hasBacklog ? scores.standby : scores.never);
  if (!isMember || server.link === 'down')
    yield* report(member, view, withCode(member, yield* describeLink(member, server, primary), isIntact));
  else if (hasBacklog)
    yield* report(member, view, withCode(member, `catching-up${describeBacklog(server)}: applying its backlog`, true));
  else yield* report(member, view, `in-sync${describeBacklog(server)}${objection ? `: ${objection}` : ''}`);
}

function isFollowing({ marks }: Member, server: Server, { record }: View, primary: string): boolean {
  const [term = record.term] = wordsOf(marks.get('target'));
  return server.upstream === primary && marks.has('following') && Number(term) === record.term;
}

function* follow(member: Member, observed: Server, view: View, primary: string): Steps<Server> {
  const { self, driver, cluster, marks } = member;
  let server = observed;
  marks.delete('current-at');
  yield* noteRecord(member, view.record);
  if (isBusy(server) || (isFollowing(member, server, view, primary) && !mayRejoin(member, view))) {
    if (!cannotVote(member, server)) yield* leaveElection(member, view);
    else if (view.announcements.get(self) !== 'loading') yield* cluster.announce('loading');
  } else {
    const refusal = yield* rejoin(member, view, primary);
    if (refusal !== undefined) {
      // As a voter, it would keep the other standbys from being promoted.
      if (driver.guarantee === 'synchronous' && !marks.has('synchronized') && !view.announcements.has(self))
        yield* cluster.announce('loading');
      yield* cluster.setScore(scores.never);
      yield* report(member, view, withCode(member, refusal, marks.has('synchronized')));
      return server;
    }
    server = yield* awaitLink(member);
  }
  yield* endRequest(member, view, 'promote');
  noteLink(member, server);
  if (server.link !== 'down') {
    marks.delete('kept');
    yield* driver.checkpoint(false);
    if (!server.isLoading && server.lineage === view.record.history[0]) yield* noteStandby(member, view.record, server);
  }
  if (server.isCopying || server.isLoading || server.link === 'up') marks.set('following', String(member.now()));
  yield* publishVerdict(member, server, view, primary);
  return server;
}

/**
 * A primary's announcement disappears with its daemon, which may only be restarting. Its writes depend on the standbys, so they stay while
 * their links work. That is safe, because every promotion begins with an election.
 */
function outlivesAnnouncement(member: Member, server: Server, view: View): boolean {
  const [primary] = view.record.members;
  if (primary === undefined || view.announcements.has(primary) || server.link !== 'up') return false;
  return isFollowing(member, server, view, primary) && !isRequested(member, view, 'promote');
}

/** Returns the latest observation. A server finishes loading its own data before it follows a primary. */
export function* tendStandby(member: Member, server: Server, view: View): Steps<Server> {
  const primary = otherPrimary(member, view);
  if (primary !== undefined && (!isBusy(server) || member.marks.has('following')))
    return yield* follow(member, server, view, primary);
  if (outlivesAnnouncement(member, server, view)) return server;
  yield* vote(member, yield* enterElection(member, server, view));
  return { ...server, link: 'down' };
}
