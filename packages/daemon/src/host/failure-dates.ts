/** Lets the DC correct failures that are dated in the future, so that they expire. */
import { futureFailures } from '@systole/crm';
import type { Backend } from '../http/request/backend.ts';
import type { PeriodicCheck } from './runtime/periodic-check.ts';

const checkEveryMs = 5000;

/** A correction that fails is repeated by the next check. */
export function failureDateCheck({ node, wall, request }: Pick<Backend, 'node' | 'wall' | 'request'>): PeriodicCheck {
  const run = (): void => {
    if (node.controller.state.quorum !== 'held') return;
    for (const [name, values] of futureFailures(node.cib, Math.floor(wall() / 1000)))
      void request({ type: 'setAttributes', node: name, values });
  };
  return { intervalMs: checkEveryMs, isNeeded: () => node.controller.state.dc === node.self, run };
}
