/** Waits until the cluster is idle, or for another condition. */
import { affectedBy } from '@systole/diagnostics/decision/remaining-actions';
import type { Backend } from './backend.ts';

/**
 * Checks after every turn of the daemon. Resolves to false on a timeout or abort.
 *
 * @param resource Limits the wait to the actions that a change to this resource may cause.
 */
export function untilIdle(
  backend: Backend,
  timeoutMs: number,
  signal: AbortSignal,
  resource?: string,
): Promise<boolean> {
  const { node } = backend;
  const isAffected = resource === undefined ? undefined : affectedBy(node.cib.configuration, [resource]);
  const isDone = (): boolean =>
    node.isClusterIdle || (isAffected !== undefined && node.remainingActions?.some(isAffected) === false);
  return untilTrue(backend, isDone, timeoutMs, signal);
}

export async function untilTrue(
  { afterTurn }: Backend,
  isDone: () => boolean,
  timeoutMs: number,
  signal: AbortSignal,
): Promise<boolean> {
  if (isDone()) return true;
  const done = Promise.withResolvers<boolean>();
  const stop = afterTurn(() => {
    if (isDone()) done.resolve(true);
  });
  const timer = setTimeout(() => done.resolve(false), timeoutMs);
  signal.addEventListener('abort', () => done.resolve(false));
  try {
    return await done.promise;
  } finally {
    stop();
    clearTimeout(timer);
  }
}
