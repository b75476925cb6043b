/** Waits for the first primary of a new database. */
import { configuredNames, type Procedure, resourceIdOf } from '@systole/cib';
import { observedRows } from '@systole/pe';
import type { Situation } from '@systole/procedures/driven-steps';
import { failedTakeovers, stateOf } from '@systole/procedures/services';

/** Whether the server is promoted on the node, and has its addresses, or why that will not happen. */
export function isServing(
  { cib, present }: Situation,
  procedure: Procedure,
  { resource, addresses }: { readonly resource: string; readonly addresses: readonly string[] },
  node: string,
): boolean | string {
  const state = stateOf(cib, present);
  const rows = observedRows(state).filter(({ nodes, failed }) => nodes.includes(node) && !failed);
  const has = (id: string, role: string): boolean => rows.some((row) => row.id === id && row.role === role);
  if (has(resource, 'Promoted') && addresses.every((id) => has(id, 'Started'))) return true;
  const failed = failedTakeovers(procedure, state).find((id) => id === resource || addresses.includes(id));
  if (failed === undefined) return false;
  const reason = cib.status.nodes
    .flatMap(({ history }) => history)
    .flatMap(({ id, operations }) => (resourceIdOf(id) === failed ? operations : []))
    .find(({ operation, exitReason }) => ['start', 'promote'].includes(operation) && Boolean(exitReason))?.exitReason;
  return `the cluster could not start ${configuredNames(cib.configuration).of(failed)}${reason === undefined ? '' : `: ${reason}`}`;
}
