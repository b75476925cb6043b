/** Lets the DC correct failures that are dated in the future, so that they expire. */
import { futureFailures } from '@systole/crm';
import type { Backend } from '../http/request/backend.ts';

const checkEveryMs = 5000;

/** Returns a function that stops the checks. A correction that fails is repeated by the next one. */
export function correctFailureDates({ node, wall, request }: Pick<Backend, 'node' | 'wall' | 'request'>): () => void {
  const timer = setInterval(() => {
    const { dc, quorum } = node.controller.state;
    if (dc !== node.self || quorum !== 'held') return;
    for (const [name, values] of futureFailures(node.cib, Math.floor(wall() / 1000)))
      void request({ type: 'setAttributes', node: name, values });
  }, checkEveryMs);
  return () => clearInterval(timer);
}
