/**
 * `--drain`: takes an online node out of the cluster from another node. The resources move while the node is still a
 * member, so the outage is that of a planned move.
 */
import { call, type ClusterSettings, type Observation, type Steps } from './host.ts';
import { firstOf } from './obstacles.ts';
import { isOnline, refused, type Run } from './run.ts';
import { awaitReplicas, moveServices, runningOn, stateIn, survey, watching } from './take-out.ts';

export interface DrainPlan {
  /** The resources that have to move. */
  readonly resources: readonly string[];
  /** Whether the other nodes keep quorum only if the node's vote is taken away first. */
  readonly needsVote: boolean;
}

/** Whether these nodes are a pair in which neither could have quorum alone. */
export function lacksTieRule({ quorum }: ClusterSettings, members: readonly { readonly votes: number }[]): boolean {
  const voters = members.filter(({ votes }) => votes > 0);
  const isEvenPair = voters.length === 2 && voters.every(({ votes }) => votes === 1);
  return isEvenPair && quorum.tieRule === undefined && quorum.device === undefined;
}

/** @throws SystoleError if the node cannot be drained now without an outage. */
export function* planDrain(run: Run, node: string): Steps<DrainPlan> {
  if ((yield* run.observe()).status.node === node) throw refused(`this is ${node}; run the command on another node`);
  yield* awaitReplicas(run, [node]);
  yield* run.until('the cluster to become idle', ({ isIdle, status }) => isIdle && status.quorate);
  const { seen, obstacles } = yield* survey(run, node);
  if (!isOnline(seen, node)) return { resources: [], needsVote: false };
  const obstacle = firstOf(obstacles, 'busy', 'unmanaged', 'witness');
  if (obstacle !== undefined) throw refused(obstacle);
  const stranded = firstOf(obstacles, 'soleCopy', 'placement');
  if (stranded !== undefined && !run.options.isForced) throw refused(`${stranded}. To drain it anyway, use --force`);
  const { settings } = seen;
  const needsVote = firstOf(obstacles, 'quorum') !== undefined || lacksTieRule(settings, settings.members);
  const offline = settings.members.filter((member) => !member.isOnline).map(({ name }) => name);
  if (needsVote && offline.length > 0)
    throw refused(`without ${node}, the cluster would lose quorum; start or remove ${offline.join(', ')} first`);
  if (needsVote) yield* run.changeSettings({ type: 'setQuorum', settings: { votes: { [node]: 0 } } }, true);
  return { resources: runningOn(seen, node).map(({ id }) => id), needsVote };
}

/** Needs the turn. The plan is made again before the node stops, because moving the resources can take minutes. */
export function* drain(run: Run, node: string): Steps {
  const before = yield* run.observe();
  const watched = { ...watching(before), ...run.procedure?.data };
  yield* moveServices(run, node, run.options.isForced ? { down: undefined } : watched);
  const { needsVote } = yield* planDrain(run, node);
  const seen = yield* run.observe();
  if (needsVote) {
    const restoresVotes = seen.settings.members.find(({ name }) => name === node)?.votes ?? 1;
    yield* run.step(`taking away the vote of ${node}`, { fields: { restoresVotes } });
    yield* run.setVotes(node, 0);
  }
  yield* run.step(`stopping the daemon on ${node}`);
  yield* stopDaemon(run, node);
}

/** @throws SystoleError `refused` if the node rejoins before the cluster has become idle without it. */
export function* stopDaemon(run: Run, node: string): Steps {
  if (isOnline(yield* run.observe(), node)) yield* call('shutDown', node);
  const last = yield* run.until(`${node} to shut down`, (one) => hasLeft(one, node) || hasRejoined(one, node));
  if (!hasLeft(last, node))
    throw refused(
      `the daemon on ${node} was started again after it had stopped; make sure that nothing restarts it, and repeat the command`,
    );
}

const hasLeft = ({ settings, isIdle }: Observation, node: string): boolean =>
  isIdle && !settings.members.some((member) => member.name === node && member.isOnline);

/** A restart can fall between two observations. The shutdown request reveals it, because it is deleted when the node leaves. */
function hasRejoined(seen: Observation, node: string): boolean {
  const state = stateIn(seen).nodeByName.get(node);
  return state?.isOnline === true && !state.isShutdown;
}
