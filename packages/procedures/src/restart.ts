/** `cluster restart`: restarts the local daemon in turn, so that a restart on all nodes at once is a rolling restart. */
import { isFenceDevice } from '@systole/api/resource-rows';
import { clusterOption } from '@systole/cib';
import { checkPromotions } from '@systole/diagnostics/questions/broken-promotions';
import { sh, SystoleError } from '@systole/kernel';
import { withAttributeUpdate } from '@systole/language/edits/operation';
import { call, type Observation, type Steps } from './host.ts';
import { firstOf } from './obstacles.ts';
import { defaultTimeoutMs, type Run, refused } from './run.ts';
import {
  awaitReplicas,
  awaitReturn,
  factsOf,
  hasPeers,
  moveServices,
  runningOn,
  type Survey,
  survey,
  waitForTurn,
  watching,
} from './take-out.ts';
import { noWayOutWarning } from './watchdog.ts';

/** How long the restarted daemon may take to rejoin. */
const rejoinTimeoutMs = 60_000;
/** In a cluster that stays busy for longer, the votes are counted, but the services are left to the shutdown. */
const idleTimeoutMs = 10_000;
/** Quorum is suspended while the membership changes. */
const membershipMs = 3000;

/** A restart may be the repair, so only another procedure or a harmful outcome stands in its way. */
export function* restartNode(run: Run): Steps {
  let node: string | undefined;
  try {
    node = yield* takeTurn(run);
    if (node !== undefined) yield* run.orRollBack(prepare(run, node));
  } catch (error) {
    if (!(error instanceof SystoleError)) throw error;
    throw new SystoleError(error.code, error.message.replace(/$/m, '. To restart the daemon anyway, use --force'));
  }
  try {
    yield* call('act');
  } finally {
    // If the restart has failed, the old daemon may still be running.
    if (node !== undefined && run.procedure !== undefined) yield* releaseAfterRejoin(run, node);
  }
}

/** Returns the node's name, or undefined if its daemon is not part of a quorum that it could harm. */
function* takeTurn(run: Run): Steps<string | undefined> {
  let node: string | undefined;
  try {
    node = (yield* run.poll((seen) => seen.status.quorate || !hasPeers(seen, seen.status.node), membershipMs)).status
      .node;
    yield* waitForTurn(run, { kind: 'restart', node, command: 'cluster restart' });
  } catch (error) {
    if (!(error instanceof SystoleError) || 'procedure' in error.details || 'isInterrupted' in error.details)
      throw error;
    if (error.code === 'unavailable' || error.code === 'noQuorum') return undefined;
    yield* call('remark', `warning: restarting without checking for procedures on other nodes: ${error.message}`);
  }
  return node;
}

function* prepare(run: Run, node: string): Steps {
  yield* awaitReplicas(run, [node]);
  let found = yield* check(run, node);
  const reset = noWayOutWarning(found.seen.status);
  if (reset !== undefined) yield* call('remark', reset);
  if (run.procedure !== undefined && canMove(found, node)) {
    yield* checkDrain(run, found, node);
    const stranded = firstOf(found.obstacles, 'soleCopy', 'placement');
    if (stranded !== undefined && hasPeers(found.seen, node))
      throw refused(`${stranded}. To keep it running, first run: ${sh`systole node maintenance ${node}`}`);
    const watched = { ...watching(found.seen, found.stranded), ...run.procedure.data };
    yield* moveServices(run, node, watched, Math.max(run.timeoutMs, defaultTimeoutMs));
    found = yield* check(run, node);
  } else if (
    firstOf(found.obstacles, 'busy') !== undefined &&
    runsServices(found.seen, node) &&
    hasPeers(found.seen, node)
  ) {
    yield* checkDrain(run, found, node);
    yield* call(
      'remark',
      `warning: the cluster is busy, so it is not verified that the services of ${node} can run elsewhere`,
    );
  }
  const quorum = firstOf(found.obstacles, 'quorum', 'witness');
  if (quorum !== undefined && hasPeers(found.seen, node)) yield* call('remark', `warning: ${quorum}`, node);
  yield* run.leave('restarting the daemon', quorum !== undefined);
}

/** @throws SystoleError if only a replica that is not up to date could take over from the node. */
function* checkDrain(run: Run, { seen }: Survey, node: string): Steps {
  const { cib, present } = factsOf(seen);
  const drained = withAttributeUpdate(cib, { node, values: { standby: 'on' } });
  const warning = checkPromotions(cib, drained, present, run.options.isForced);
  if (warning !== undefined) yield* call('remark', warning);
}

/** @throws SystoleError if the restart would start a service twice, or cost the other nodes their resources. */
function* check(run: Run, node: string): Steps<Survey> {
  const found = yield* survey(run, node, idleTimeoutMs);
  const { seen, obstacles } = found;
  const quorum = hasPeers(seen, node) && dependsOnQuorum(seen) ? firstOf(obstacles, 'quorum', 'witness') : undefined;
  const obstacle = firstOf(obstacles, 'secondCopy') ?? quorum;
  if (obstacle !== undefined) throw refused(obstacle);
  return found;
}

/** In maintenance mode, for example, a loss of quorum stops nothing. In a busy cluster, a service may be about to start. */
const dependsOnQuorum = ({ cib, status, isIdle }: Observation): boolean =>
  ['fence', 'suicide'].includes(clusterOption(cib.configuration, 'no-quorum-policy')) ||
  status.resources.some((row) => row.managed && !isFenceDevice(row) && (row.nodes.length > 0 || !isIdle));

/** With `shutdown-lock`, the services are meant to wait for their node. */
const canMove = ({ seen, obstacles }: Survey, node: string): boolean =>
  firstOf(obstacles, 'busy', 'maintenance', 'unmanaged', 'quorum') === undefined &&
  !clusterOption(seen.cib.configuration, 'shutdown-lock') &&
  runsServices(seen, node);

const runsServices = (seen: Observation, node: string): boolean =>
  runningOn(seen, node).some((row) => !isFenceDevice(row));

function* releaseAfterRejoin(run: Run, node: string): Steps {
  let problem = `${node} has not rejoined`;
  try {
    if (yield* awaitReturn(run, node, rejoinTimeoutMs)) return yield* run.release();
  } catch (error) {
    if (!(error instanceof SystoleError)) throw error;
    problem = error.message;
  }
  yield* call('remark', `warning: ${problem}; if systole status still lists the restart: systole cluster cancel`);
}
