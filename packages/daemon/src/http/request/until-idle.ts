/** Waits until the cluster is idle. */
import type { Backend } from './backend.ts';

/** Checks after every turn of the daemon. Resolves to false on a timeout or abort. */
export async function untilIdle(
  { node, afterTurn }: Backend,
  timeoutMs: number,
  signal: AbortSignal,
): Promise<boolean> {
  if (node.isClusterIdle) return true;
  const done = Promise.withResolvers<boolean>();
  const stop = afterTurn(() => {
    if (node.isClusterIdle) done.resolve(true);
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
