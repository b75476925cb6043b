/** Follows a request of the API or the console to its outcome, with the caller's permissions. */
import type { RequestOutcome } from '@systole/api';
import { formatVersion } from '@systole/cib';
import { awaitedActions } from '@systole/diagnostics/outcome/awaited-actions';
import { type ClusterPort, follow } from '@systole/diagnostics/outcome/follow';
import type { Request, Snapshot } from '@systole/diagnostics/outcome/verdict';
import { SystoleError } from '@systole/kernel';
import type { NodeRequest } from '@systole/node';
import type { Backend } from './backend.ts';
import type { CallerAccess } from './caller-access.ts';

/** Time for a change to reach the DC. An idle state seen before then may predate the change. */
const settleMs = 200;

export const snapshotFor = async (access: CallerAccess): Promise<Snapshot> => ({
  status: await access.currentStatus(),
  cib: access.cib(),
});

/** `command` names the request in the history, if it is rolled back. */
export async function followRequest(
  backend: Backend,
  access: CallerAccess,
  request: Request,
  { command, timeoutMs }: { readonly command: string; readonly timeoutMs: number },
): Promise<RequestOutcome> {
  const send = async (asked: NodeRequest): Promise<void> => {
    const answer = await access.request(asked);
    if (!answer.ok) throw new SystoleError(answer.code, answer.message);
  };
  const { user } = access.caller;
  const cluster: ClusterPort = {
    untilDone: async (before, resources) => {
      const [after, deadline] = [access.cib(), backend.now() + timeoutMs];
      const awaited = awaitedActions({ before: before ?? after, after, resources, since: backend.wall() });
      for (let calm = 0; calm < 2;) {
        if (backend.now() > deadline)
          throw new SystoleError('timedOut', `the cluster is still busy after ${Math.round(timeoutMs / 1000)} s`);
        await pause(backend, settleMs);
        calm = backend.node.isClusterIdle || awaited(await access.currentStatus())?.length === 0 ? calm + 1 : 0;
      }
    },
    observe: () => snapshotFor(access),
    pause: (ms) => pause(backend, ms),
    rollBack: (change) => send({ type: 'change', change, user, command: `roll back: ${command}`, override: 'import' }),
    setAttributes: (update) => send({ type: 'setAttributes', ...update }),
    cleanUp: (resource) => send({ type: 'cleanUp', isWhole: false, resource }),
  };
  try {
    return { ...(await follow(cluster, request)), version: formatVersion(backend.node.cib.version) };
  } catch (error) {
    if (!(error instanceof SystoleError)) throw error;
    return { isFulfilled: false, text: error.message, unmet: [], warnings: [] };
  }
}

/** Follows the daemon's clock. The timer wakes a daemon that has nothing else to do. */
export async function pause({ now, afterTurn }: Backend, ms: number): Promise<void> {
  const { promise, resolve } = Promise.withResolvers<void>();
  const end = now() + ms;
  const stop = afterTurn(() => {
    if (now() >= end) resolve();
  });
  const timer = setTimeout(resolve, ms).unref();
  await promise;
  stop();
  clearTimeout(timer);
}
