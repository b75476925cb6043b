/** Sends an alert when a procedure fails or stalls, and another when it is resumed or cancelled. */
import { nodeFacts, readFact, factByNode, factUpdate, attributesOn, stated } from '@systole/cib';
import { procedureFindings } from '@systole/diagnostics/findings/procedure';
import { defined } from '@systole/kernel';
import type { Backend } from '../http/request/backend.ts';
import type { PeriodicCheck } from './runtime/periodic-check.ts';

const checkEveryMs = 3000;

/** The DC sets the attribute, and the node that has it clears it, so a change of the DC sends no alert. */
export function procedureReporter({ node, wall, request }: Pick<Backend, 'node' | 'wall' | 'request'>): PeriodicCheck {
  const hasAttribute = (): boolean => readFact(attributesOn(node.cib, node.self), nodeFacts.procedure) !== undefined;
  const run = (): void => {
    const { procedure, concurrent } = node.cib.status;
    const problem = procedureFindings(defined({ procedure, concurrent }), wall()).find(({ level }) => level !== 'note');
    const value = problem && `${[problem.text, problem.cause ?? []].flat().join(': ')}; ${problem.advice}`;
    const isSent = (): boolean =>
      factByNode(node.cib, nodeFacts.procedure)
        .values()
        .some((one) => one === value);
    const isDue = value === undefined ? hasAttribute() : node.controller.state.dc === node.self && !isSent();
    const update = isDue ? factUpdate(node.cib, node.self, stated(nodeFacts.procedure, value)) : undefined;
    if (update !== undefined) void request(update);
  };
  return { intervalMs: checkEveryMs, isNeeded: () => node.cib.status.procedure !== undefined || hasAttribute(), run };
}
