/** Delays a switchover from the console until its target has caught up, or the time limit has passed. */
import type { ResiliencePreview } from '@systole/api';
import type { Replica } from '@systole/diagnostics/findings/replicas';
import { awaitedReplica, catchUpTimeoutMs } from '@systole/diagnostics/findings/switchover';
import type { Backend } from './backend.ts';
import { pause } from './follow-request.ts';

const pollMs = 500;

export const waitingText = (reason: string): string => `Waiting up to ${catchUpTimeoutMs / 1000} s, because ${reason}`;

/** Leaves out the warning that the wait makes untrue. */
export const afterWaiting = (preview: ResiliencePreview, awaited: Replica | undefined): ResiliencePreview =>
  awaited === undefined
    ? preview
    : { ...preview, weakPoints: preview.weakPoints?.filter((one) => one.needsReplicaOf !== awaited.resource) ?? [] };

export async function awaitStandby(
  backend: Backend,
  { resource, node }: Replica,
  onProgress: (text: string) => void,
): Promise<void> {
  for (const end = backend.now() + catchUpTimeoutMs; backend.now() <= end; await pause(backend, pollMs)) {
    const status = await backend.status.current();
    const others = status.nodes.map(({ name }) => name).filter((name) => name !== node);
    const reason = awaitedReplica({ status, isIdle: true }, others, [resource]);
    if (reason === undefined) return;
    onProgress(waitingText(reason));
  }
}
