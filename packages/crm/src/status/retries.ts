/** Recognizes the results of self-healing retries, which would otherwise raise the same alerts every minute. */
import { type Cib, failCountName, parseScore, quickFailuresMax } from '@systole/cib';
import { selfHealingGroup } from '@systole/pe';
import { leadsToFencing } from './fencing-failures.ts';
import { nodeState, transientAttributes } from './node-state.ts';
import { failureAttributes, lastFailureId, type ResultOnNode } from './operations.ts';

/** Whether the result only continues a series of failures that has been reported. `cib` does not contain it yet. */
export function repeatsKnownFailure(cib: Cib, { node, resource, record, hasSucceeded }: ResultOnNode): boolean {
  const attributes = transientAttributes(nodeState(cib, node));
  const countOf = (names: readonly string[]): number =>
    names
      .filter((name) => name.startsWith('fail-count-'))
      .reduce((sum, name) => sum + (parseScore(attributes.get(name) ?? '0') ?? 0), 0);
  if (countOf([...attributes.keys()]) < quickFailuresMax) return false;
  const group = selfHealingGroup(cib.configuration, resource);
  if (group === undefined) return false;
  const repeats = countOf([failCountName(resource, record.operation, record.intervalMs)]) >= quickFailuresMax;
  if (!hasSucceeded) return repeats && !leadsToFencing(record);
  // An operation that succeeds after it kept failing is reported, unless it is a monitor between two crashes.
  const history = nodeState(cib, node)?.history.find(({ id }) => id === resource);
  const failure = history?.operations.find(({ id }) => id === lastFailureId(resource));
  if (record.intervalMs === 0 && failure?.operation === record.operation) return false;
  return group.some((id) => countOf(failureAttributes(cib, node, { resource: id })) >= quickFailuresMax);
}
