/** The part of each agent action that is the same for all replicated databases. The agent starts, stops and checks the server itself. */
import { copyRequests } from './copy-record.ts';
import { type Member, report, scores, type Server, type Steps, type View, wordsOf } from './member.ts';
import { applyGate, handOver, tendPrimary, timesOf } from './primary.ts';
import { enterElection, objectionIn, tendStandby, vote } from './standby.ts';
import { endRequest, isRequested } from './stored-record.ts';

/** How long a server waits for the positions of the others before a promotion. */
const positionsWaitMs = 3000;
const positionsPollMs = 20;
/** How long the servers wait for replication after a promotion. The monitors take over after that. */
const replicationWaitMs = 5000;
const replicationPollMs = 100;

/** The cluster passes the number of servers that can start to every action but a monitor. */
export function rememberExpected({ marks, meta }: Member): void {
  if (meta['expected_instances']) marks.set('expected', meta['expected_instances']);
}

/** Precedes the start of a server, which must neither be followed nor be promoted for its former data. */
export function* announceStart({ cluster }: Member): Steps {
  if (!(yield* cluster.setScore(scores.never)) || !(yield* cluster.announce('loading')))
    throw new Error('cannot publish the replication state in the cluster');
}

/** Follows the exit of a server. */
export function* withdraw({ cluster }: Member): Steps {
  yield* cluster.setScore(undefined);
  yield* cluster.announce(undefined);
  yield* cluster.report(undefined);
}

function forgetStandbys(member: Member): void {
  const { marks } = member;
  for (const kind of ['in-sync', 'leaving'] as const)
    for (const node of timesOf(member, kind).keys()) marks.delete(`${kind}.${node}`);
  for (const name of ['barrier', 'target', 'unconfirmed', 'forced']) marks.delete(name);
}

/** Whether a primary's log has been erased since its last monitor. Its standbys can neither continue nor confirm anything. */
export const hasLostLog = ({ marks }: Member, { offset }: Server): boolean => offset < Number(marks.get('offset') ?? 0);

/** A synchronous primary that has all the data, but not its log, begins a new term. Its standbys then take new copies. */
export function* renewLineage(member: Member): Steps {
  const { driver, marks } = member;
  forgetStandbys(member);
  marks.set('changing', '');
  yield* driver.promote();
  marks.delete('offset');
}

function* takeOver(member: Member, server: Server): Steps {
  const { self, driver, cluster, marks } = member;
  const view = yield* enterElection(member, server, yield* cluster.read());
  const isForced = isRequested(member, view, 'promote');
  const objection = objectionIn(member, view, isForced);
  if (objection !== undefined) throw new Error(`cannot be promoted: ${objection.text}`);
  forgetStandbys(member);
  for (const name of ['offset', 'unmounted', 'current-at']) marks.delete(name);
  if (isForced) marks.set('forced', '');
  // A synchronous server acknowledges nothing until its term is recorded.
  const required = driver.guarantee === 'synchronous' ? 1 : 0;
  if (required > 0) marks.set('changing', ''); // a demotion may have reset the gate
  if (!(yield* applyGate(member, { admitted: [], required }, [])) && required > 0)
    throw new Error('the server refuses to wait for replicas');
  // The standbys that were in sync get the maximum lag to reconnect.
  for (const [node, position] of isForced ? [] : view.announcements)
    if (
      node !== self &&
      typeof position === 'object' &&
      position.source === 'memory' &&
      view.record.members.includes(node)
    )
      marks.set(`in-sync.${node}`, String(member.now()));
  marks.set('promoted', '');
  marks.set('synchronized', '');
  yield* driver.promote();
}

/** Throws if the server may not be promoted. A repeated call completes an interrupted one. */
export function* promote(member: Member, server: Server): Steps {
  const { driver, cluster, marks } = member;
  rememberExpected(member);
  if (!server.isPrimary || !marks.has('promoted')) yield* takeOver(member, server);
  const view = yield* cluster.read();
  const { record } = yield* tendPrimary(member, yield* driver.observe(), view, true);
  if (record === undefined) throw new Error('cannot record the promotion in the cluster');
  // A primary's data is not to be replaced either.
  for (const request of copyRequests) yield* endRequest(member, view, request);
  yield* report(member, view, undefined);
}

/** If this throws, only a restart can demote the server. `spareMs` is what the server's responses may add to the pause. */
export function* demote(member: Member, server: Server, spareMs: number): Steps {
  const { driver, cluster, marks } = member;
  if (server.isPrimary && marks.has('promoted')) yield* handOver(member, yield* cluster.read(), spareMs);
  yield* driver.detach();
  yield* driver.resumeWrites();
  const demoted = yield* driver.observe();
  marks.delete('promoted');
  yield* vote(member, yield* enterElection(member, demoted, yield* cluster.read()));
}

/** The nodes in these lists of the notification whose servers keep running. */
function staying({ meta }: Member, ...lists: readonly string[]): readonly string[] {
  const stopping = wordsOf(meta['notify_stop_uname']);
  return lists.flatMap((list) => wordsOf(meta[`notify_${list}_uname`])).filter((node) => !stopping.includes(node));
}

/** The cluster has chosen among the standbys that were in sync. If another one is ahead, the scores change, and it chooses again. */
function* comparePositions(member: Member, server: Server): Steps {
  const { cluster, now } = member;
  let view = yield* enterElection(member, server, yield* cluster.read());
  const isComplete = ({ announcements }: View): boolean =>
    staying(member, 'active').every((node) => (announcements.get(node) ?? 'primary') !== 'primary');
  for (const end = now() + positionsWaitMs; !isComplete(view) && now() < end; view = yield* cluster.read())
    yield* member.sleep(positionsPollMs);
  yield* vote(member, view);
}

/** Restores redundancy within the transition, so that a second failure or move can follow immediately. Clients do not wait for this. */
function* awaitReplication(member: Member): Steps {
  const { self, driver, cluster, marks, now } = member;
  for (const end = now() + replicationWaitMs; now() < end; yield* member.sleep(replicationPollMs)) {
    const [server, view] = [yield* driver.observe(), yield* cluster.read()];
    // A crash recovery or a full copy takes longer than this wait, which delays the new primary's first monitor.
    const isLate = (node: string): boolean =>
      driver.guarantee === 'synchronous' && view.announcements.get(node) === 'loading';
    if (server.isLoading && isLate(self)) return;
    if (server.isPrimary) {
      if (!marks.has('promoted')) return;
      const { record } = yield* tendPrimary(member, server, view);
      if (record === undefined) return;
      if (staying(member, 'active', 'start').every((node) => record.members.includes(node) || isLate(node))) return;
    } else if ((yield* tendStandby(member, server, view)).link !== 'down' && view.record.members.includes(self)) return;
  }
}

/** Writes stop depending on a standby before it stops, so that none is refused. */
function* releaseStopping(member: Member, hasStopped: boolean): Steps {
  const { driver, cluster, marks, meta } = member;
  for (const node of wordsOf(meta['notify_stop_uname'])) {
    marks.delete(`in-sync.${node}`);
    if (hasStopped) marks.delete(`leaving.${node}`);
    else marks.set(`leaving.${node}`, String(member.now()));
  }
  // A synchronous primary needs two rounds to remove a voter.
  if (hasStopped && driver.guarantee === 'asynchronous') return;
  const server = yield* driver.observe();
  if (server.isPrimary) yield* tendPrimary(member, server, yield* cluster.read());
}

/** Requires a running server. */
export function* notify(member: Member): Steps {
  const { driver, cluster, marks, meta } = member;
  rememberExpected(member);
  const event = `${meta['notify_type']}-${meta['notify_operation']}`;
  if (event === 'post-promote') return yield* awaitReplication(member);
  if (marks.has('promoted')) {
    if (meta['notify_operation'] === 'stop') yield* releaseStopping(member, event === 'post-stop');
    return;
  }
  if (event !== 'pre-promote' && event !== 'post-stop' && (event !== 'post-start' || marks.has('following'))) return;
  const server = yield* driver.observe();
  if (server.isPrimary) return;
  if (event === 'pre-promote') yield* comparePositions(member, server);
  else yield* tendStandby(member, server, yield* cluster.read());
}
