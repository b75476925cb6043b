/** `cluster restart`: restarts the local daemon in turn, so that a restart on all nodes at once is a rolling restart. */
import { isFenceDevice } from '@systole/api/resource-rows';
import { clusterOption, describeProcedure } from '@systole/cib';
import { SystoleError } from '@systole/kernel';
import { call, type Observation, type Steps } from './host.ts';
import { isOnline, refused, type Run, turnIsTaken } from './run.ts';

/** How long the restarted daemon may take to rejoin. */
const rejoinTimeoutMs = 60_000;
/** The prediction needs an idle cluster. One that stays busy is restarted without it. */
const idleTimeoutMs = 10_000;
const pollMs = 500;

/** A restart may be the repair, so only another procedure or a harmful outcome stands in its way. */
export function* restartNode(run: Run): Steps {
  let obstacle: string | undefined;
  try {
    obstacle = (yield* waitForTurn(run)) ?? (yield* restartProblem(run));
    if (obstacle === undefined) yield* run.step('restarting the daemon', { isLong: true });
    else yield* run.release('refused');
  } catch (error) {
    if (!(error instanceof SystoleError)) throw error;
    if (error.code !== 'unavailable' && error.code !== 'noQuorum')
      yield* call('remark', `warning: restarting without checking for procedures on other nodes: ${error.message}`);
  }
  if (obstacle !== undefined) throw refused(`${obstacle}. To restart the daemon anyway, use --force`);
  try {
    yield* call('restartDaemon');
  } finally {
    // If the restart has failed, the old daemon may still be running.
    yield* releaseAfterRejoin(run);
  }
}

function* releaseAfterRejoin(run: Run): Steps {
  if (run.procedure === undefined) return;
  try {
    yield* run.until(
      'the daemon to rejoin',
      (seen) => seen.status.quorate && isOnline(seen, seen.status.node),
      rejoinTimeoutMs,
    );
    yield* run.release('finished');
  } catch (error) {
    if (!(error instanceof SystoleError)) throw error;
    yield* call(
      'remark',
      `warning: ${error.message}; if systole status still lists the restart: systole cluster cancel`,
    );
  }
}

const hasOtherMembers = ({ node, nodes }: Observation['status']): boolean =>
  nodes.some(({ name, kind, state }) => name !== node && kind === 'member' && state === 'online');

const servicesIn = ({ resources }: Observation['status']): Observation['status']['resources'] =>
  resources.filter((row) => row.nodes.length > 0 && !isFenceDevice(row));

/** Without fencing, the policy engine ignores what an offline node has left running in its own maintenance. */
export function secondCopyProblem({
  cib: { configuration },
  status,
}: Pick<Observation, 'cib' | 'status'>): string | undefined {
  if (clusterOption(configuration, 'fencing-enabled') || clusterOption(configuration, 'maintenance-mode'))
    return undefined;
  const isInMaintenance = status.nodes.some(({ name, maintenance }) => name === status.node && maintenance === true);
  const left = servicesIn(status).filter(({ nodes }) => nodes.includes(status.node));
  if (!isInMaintenance || left.length === 0 || !hasOtherMembers(status)) return undefined;
  return `${status.node} is in maintenance and fencing is disabled, so another node would start a second copy of ${left.map(({ id }) => id).join(', ')}; put the whole cluster in maintenance first: systole maintenance on`;
}

/** Why the restart would start a service twice, or cost the other nodes their quorum and their resources. */
function* restartProblem(run: Run): Steps<string | undefined> {
  if (run.procedure === undefined) return undefined;
  const end = (yield* run.observe()).now + idleTimeoutMs;
  const seen = yield* run.until('the cluster to become idle', ({ isIdle, now }) => isIdle || now > end);
  const { status } = seen;
  const twice = secondCopyProblem(seen);
  if (twice !== undefined || !hasOtherMembers(status)) return twice;
  const loss = yield* call('assess', status.node);
  const problem = typeof loss === 'string' ? undefined : loss.problems.find(({ kind }) => kind === 'quorum');
  if (problem === undefined) return undefined;
  const text = `while ${status.node} restarts, ${problem.text}`;
  const resets = ['fence', 'suicide'].includes(clusterOption(seen.cib.configuration, 'no-quorum-policy'));
  if (resets || servicesIn(status).some(({ managed }) => managed)) return `${text}; ${problem.fix}`;
  // Nothing would be stopped. This is how the manual restarts a node in maintenance mode.
  yield* call('remark', `warning: ${text}`);
  return undefined;
}

/** Takes the turn if there is quorum. Returns why it cannot be had, if another procedure does not release it. */
function* waitForTurn(run: Run): Steps<string | undefined> {
  for (let end: number | undefined, waitedFor = ''; ; yield* call('sleep', pollMs)) {
    const { cib, status, now, wall } = yield* run.observe();
    const holder = cib.status.procedure;
    end ??= now + run.timeoutMs;
    if (holder === undefined || (holder.kind === 'restart' && holder.node === status.node)) {
      if (!status.quorate) return undefined;
      try {
        yield* run.take({ kind: 'restart', node: status.node, command: 'cluster restart' });
        return undefined;
      } catch (error) {
        if (!(error instanceof SystoleError) || error.details['procedure'] === undefined) throw error;
        continue;
      }
    }
    // Without quorum the turn cannot be cancelled. Only the restart of another node is about to bring quorum back.
    if (!status.quorate && holder.kind !== 'restart') return undefined;
    if (holder.failure !== undefined || wall > (holder.deadline ?? Infinity) * 1000 || now > end)
      return turnIsTaken(holder).message;
    if (waitedFor !== holder.runId) yield* call('progress', `waiting for ${describeProcedure(holder)}`);
    waitedFor = holder.runId;
  }
}
