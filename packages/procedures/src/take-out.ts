/** The steps that take a node out of service: wait for the turn, look for obstacles, move the services, act, and return. */
import { type ResourceRow, witnessTest } from '@systole/api';
import { isFenceDevice } from '@systole/api/resource-rows';
import { clusterOption, configuredNames, withoutInput, withQuorum } from '@systole/cib';
import { awaitedReplica, catchUpTimeoutMs } from '@systole/diagnostics/findings/switchover';
import { SystoleError } from '@systole/kernel';
import type { ClusterState } from '@systole/pe';
import { call, type ClusterSettings, type Observation, type Steps } from './host.ts';
import { awaitRuns, runsOn } from './job-runs.ts';
import { type ClusterFacts, firstOf, type Obstacle, obstaclesTo, turnObstacle } from './obstacles.ts';
import { type Claim, isOnline, refused, type Run } from './run.ts';
import { describeOutage, downIn, lostServices, stateOf } from './services.ts';

export interface Survey {
  readonly seen: Observation;
  readonly obstacles: readonly Obstacle[];
  /** The services that no other node could run. */
  readonly stranded: readonly string[];
}

/** Longer than the daemon tolerates an outage, so this matters only if it does not roll the procedure back. */
const verifyTimeoutMs = 40_000;
/** How long the membership may lag behind an action. A node that is not seen to leave by then has already returned. */
const departureMs = 5000;
const pollMs = 500;

export const factsOf = ({ cib, status, settings, isIdle, wall }: Observation, node?: string): ClusterFacts => ({
  cib: withQuorum(cib, status.quorate),
  present: { now: wall, timeZone: status.timeZone ?? 'UTC' },
  isIdle: isIdle && status.quorate,
  isNeededForQuorum: settings.members.find(({ name }) => name === node)?.isNeededForQuorum,
});

export function stateIn(seen: Observation): ClusterState {
  const { cib, present } = factsOf(seen);
  return stateOf(cib, present);
}

export const runningOn = ({ status }: Observation, node: string): Observation['status']['resources'] =>
  status.resources.filter(({ role, nodes }) => role !== 'Stopped' && nodes.includes(node));

const peersOf = ({ settings }: Observation, node: string): Observation['settings']['members'] =>
  settings.members.filter((member) => member.name !== node && member.isOnline);

export const hasPeers = (seen: Observation, node: string): boolean => peersOf(seen, node).length > 0;

/** Takes the turn once it is free. @throws SystoleError `refused`, with the holder in its details, if waiting is futile. */
export function* waitForTurn(run: Run, claim: Claim): Steps {
  for (let end: number | undefined, reported = ''; ; yield* call('sleep', pollMs)) {
    const { cib, status, now, wall } = yield* run.observe();
    const { procedure } = cib.status;
    end ??= now + run.timeoutMs;
    const isOwn = procedure?.kind === claim.kind && procedure.node === claim.node;
    // Without quorum the turn cannot be released. Only the restart of another node is about to bring quorum back.
    if (procedure === undefined || isOwn || (!status.quorate && procedure.kind !== 'restart')) {
      try {
        yield* run.begin(claim);
        return yield* run.take(claim);
      } catch (error) {
        if (!(error instanceof SystoleError) || error.details['procedure'] === undefined) throw error;
        continue;
      }
    }
    const { code, text } = turnObstacle(procedure, wall);
    if (code === 'stuck' || now > end)
      throw new SystoleError('refused', `only one procedure can run at a time, and ${text}`, {
        details: { procedure: withoutInput(procedure) },
      });
    if (text !== reported) yield* call('progress', `waiting: ${(reported = text)}`);
  }
}

/** Finds the obstacles. The prediction needs an idle cluster, which is awaited for up to `timeoutMs`. */
export function* survey(run: Run, node: string, timeoutMs = run.timeoutMs): Steps<Survey> {
  for (const end = (yield* run.observe()).now + timeoutMs; ; yield* call('sleep', pollMs)) {
    const before = yield* run.poll((seen) => factsOf(seen).isIdle || seen.now >= end, timeoutMs);
    const assessed = yield* call('assess', node);
    const loss = typeof assessed === 'string' ? undefined : assessed.problems;
    const seen = yield* run.observe();
    const isFinal = seen.isIdle && (loss !== undefined || seen.cib.version.updates === before.cib.version.updates);
    if (!isFinal && seen.now < end) continue;
    const obstacles = obstaclesTo(node, { ...factsOf(seen, node), loss }).map((obstacle) =>
      obstacle.code === 'busy' && typeof assessed === 'string'
        ? { ...obstacle, text: `cannot tell whether the cluster can run without ${node}: ${assessed}` }
        : obstacle,
    );
    if (firstOf(obstacles, 'quorum') === undefined) obstacles.push(...(yield* testWitness(run, seen.settings, node)));
    return { seen, obstacles, stranded: loss?.flatMap(({ resources = [] }) => resources) ?? [] };
  }
}

/** A node that is fenced or crashes cannot release a witness's lease, as one that shuts down does. */
export const abruptLossProblem = ({ settings }: Observation, node: string): string | undefined =>
  settings.members.some(({ name, holdsWitnessLease }) => name === node && holdsWitnessLease === true)
    ? `${node} holds the witness's vote, so the cluster would lose quorum until its lease has expired`
    : undefined;

/** Whether the other nodes would need the vote of a witness that is not voting now. */
function needsWitness({ members, quorum }: ClusterSettings, node: string): boolean {
  const sum = (some: typeof members): number => some.reduce((total, { votes }) => total + votes, 0);
  const staying = members.filter((member) => member.isOnline && member.name !== node);
  return quorum.idleWitnessVotes !== undefined && 2 * sum(staying) <= sum(members) + quorum.idleWitnessVotes;
}

/** The periodic test of a witness may be half a minute old, so it is repeated. */
export function* testWitness(run: Run, settings: ClusterSettings, node: string): Steps<readonly Obstacle[]> {
  try {
    if (needsWitness(settings, node)) yield* run.changeSettings(witnessTest, true);
    return [];
  } catch (error) {
    if (!(error instanceof SystoleError) || error.code !== 'refused') throw error;
    return [{ code: 'witness', text: `without ${node}, quorum depends on the witness: ${error.message}` }];
  }
}

/**
 * For `cluster stop` and `node fence`, which take no turn and never wait, because an emergency must not be delayed. Returns
 * whether it has warned.
 *
 * @throws SystoleError if a stop would let a service run twice, or make the other nodes stop services for lack of quorum.
 */
export function* warnOfDeparture(run: Run, node: string, how: 'stop' | 'fence'): Steps<boolean> {
  const seen = yield* run.observe();
  const facts = factsOf(seen, node);
  // Quorum is briefly uncertain after every membership change, such as the stop of another node.
  const isVoter =
    seen.status.quorum.state !== 'lost' && seen.settings.members.some((one) => one.name === node && one.isOnline);
  const assessed = isVoter && facts.isNeededForQuorum === undefined ? yield* call('assess', node) : '';
  const obstacles = obstaclesTo(node, { ...facts, loss: typeof assessed === 'string' ? undefined : assessed.problems });
  const secondCopy = firstOf(obstacles, 'secondCopy');
  const mayRefuse = how === 'stop' && !run.options.isForced;
  if (secondCopy !== undefined && mayRefuse)
    throw new SystoleError('refused', `${secondCopy}. To stop the daemon anyway, use --force`, {
      details: { obstacle: 'secondCopy' },
    });
  const quorum = firstOf(obstacles, 'quorum') ?? (how === 'fence' ? abruptLossProblem(seen, node) : undefined);
  const policy = clusterOption(seen.cib.configuration, 'no-quorum-policy');
  const harm =
    quorum !== undefined && hasPeers(seen, node)
      ? `${quorum}. The other nodes would ${withoutQuorum[policy] ?? 'recover nothing'}`
      : (firstOf(obstacles, 'soleCopy') ?? lackOfTakeover(seen, node));
  if (harm === undefined || !isVoter) return false;
  const stopsOthers = facts.isNeededForQuorum === true && hasPeers(seen, node) && policy in withoutQuorum;
  if (mayRefuse && stopsOthers && seen.status.resources.some(isRunningService))
    throw new SystoleError(
      'refused',
      `${harm}. To stop the whole cluster, use --all. To stop only ${node} anyway, use --force`,
      { details: { obstacle: 'quorum' } },
    );
  yield* call('remark', `warning: ${harm}`, node);
  return true;
}

const isRunningService = (row: ResourceRow): boolean => row.role !== 'Stopped' && row.managed && !isFenceDevice(row);

function lackOfTakeover(seen: Observation, node: string): string | undefined {
  const peers = peersOf(seen, node);
  const available = seen.status.nodes.filter(({ standby, maintenance }) => standby !== true && maintenance !== true);
  const hasServices = runningOn(seen, node).some(isRunningService);
  if (!hasServices || peers.some((peer) => available.some(({ name }) => name === peer.name))) return undefined;
  const which = peers.length === 0 ? '' : ' that is not in standby or maintenance';
  return `${node} is the only online node${which}, so no other node takes over its resources`;
}

/** By `no-quorum-policy`. */
const withoutQuorum: Readonly<Record<string, string>> = {
  stop: 'stop all managed resources',
  demote: 'demote or stop all managed resources',
  fence: 'reset themselves',
  suicide: 'reset themselves',
};

/** The entries of `Procedure.data` that `lostServices` reads. */
export const watching = (seen: Observation, mayStop: readonly string[] = []): Readonly<Record<string, string>> => ({
  down: [...downIn(stateIn(seen)), ...mayStop].join(' '),
});

/**
 * Waits while a replica that has to take over from these nodes is starting or catching up, or their own copy of a volume is. The
 * caller warns of what is left, or refuses. `only` limits this to some primitives.
 */
export function* awaitReplicas(run: Run, nodes: readonly string[], only?: readonly string[]): Steps {
  if (run.options.isForced) return;
  const first = yield* run.observe();
  let awaited = awaitedReplica(first, nodes, only);
  if (awaited === undefined) return;
  const { timeoutMs = catchUpTimeoutMs } = run.options;
  // Under a steady load, a small backlog may never end. It only prolongs the switchover, so a longer timeout does not apply to it.
  const limitIn = (seen: Observation): number =>
    awaitedReplica(seen, nodes, only, true) === undefined ? Math.min(timeoutMs, catchUpTimeoutMs) : timeoutMs;
  yield* call('remark', `waiting up to ${Math.round(limitIn(first) / 1000)} s, because ${awaited}`);
  for (;;) {
    yield* call('sleep', pollMs);
    const seen = yield* run.observe();
    const reason = awaitedReplica(seen, nodes, only);
    if (reason === undefined) return;
    if (seen.now - first.now > limitIn(seen))
      return yield* call('remark', `warning: stopped waiting, although ${reason}`);
    if (reason !== awaited) yield* call('progress', `waiting: ${(awaited = reason)}`);
  }
}

export const movingStep = (node: string): string => `moving resources off ${node}`;

/** Puts the node in standby, and returns once its services are up elsewhere. */
export function* moveServices(
  run: Run,
  node: string,
  data: Readonly<Record<string, string | undefined>>,
  timeoutMs = run.timeoutMs,
): Steps {
  yield* awaitRuns(run, (cib) => runsOn(cib, node));
  const before = yield* run.observe();
  yield* run.step(movingStep(node), { beginsStandby: true, data, timeoutMs });
  const seen = yield* run.until(`the resources to move off ${node}`, (one) => factsOf(one).isIdle, timeoutMs);
  run.recordKills(node, before, seen);
  const left = isOnline(seen, node) ? runningOn(seen, node).filter((row) => !isFenceDevice(row)) : [];
  const lost = yield* verify(run, timeoutMs);
  const names = configuredNames(seen.cib.configuration).all(left.map(({ id }) => id));
  const problem = left.length > 0 ? `${names.join(', ')} did not stop on ${node}` : describeOutage(lost, seen.cib);
  if (left.length + lost.length > 0) throw refused(`${problem}; for the cause, run: systole status`);
}

/** Waits until the cluster is idle and its services are up. Returns those that stay down. */
export function* verify(run: Run, timeoutMs = run.timeoutMs, procedure = run.procedure): Steps<readonly string[]> {
  const lostIn = (seen: Observation): readonly string[] => (procedure ? lostServices(procedure, stateIn(seen)) : []);
  let end: number | undefined;
  const isOver = (seen: Observation): boolean =>
    factsOf(seen).isIdle && (lostIn(seen).length === 0 || seen.now > (end ??= seen.now + verifyTimeoutMs));
  return lostIn(yield* run.poll(isOver, timeoutMs));
}

const isMember = (seen: Observation, node: string): boolean =>
  seen.status.quorate &&
  isOnline(seen, node) &&
  seen.settings.members.every((member) => member.name !== node || member.isOnline);

/** Returns once an abrupt loss of the node has been noticed. */
export function* awaitDeparture(run: Run, node: string): Steps {
  yield* run.poll((seen) => !isMember(seen, node), departureMs);
}

/** Returns whether the node has rejoined in time. */
export function* awaitReturn(run: Run, node: string, timeoutMs = run.timeoutMs): Steps<boolean> {
  yield* call('progress', `waiting for ${node} to rejoin`);
  return isMember(yield* run.poll((seen) => isMember(seen, node), timeoutMs), node);
}
