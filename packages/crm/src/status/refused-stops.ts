/**
 * Records that a working program has refused to stop, because it would lose its data. The policy engine then keeps it in
 * service. The refusal answers only the requests so far, so the next change of a resource, constraint or standby withdraws it.
 */
import {
  type Cib,
  failCountName,
  healingNotes,
  INFINITY,
  lastFailureName,
  type NodeState,
  type OperationRecord,
  parseScore,
  recordsRefusedStop,
  startCallsName,
  unconditionalValues,
} from '@systole/cib';
import { exitCode } from '@systole/kernel';
import { nodeState, transientAttributes, withAttributes } from './node-state.ts';
import { lastFailureId, type ResultOnNode, withResult } from './operations.ts';

/** A probe is recorded as a failure whenever it finds the resource running. */
const foundRunning = ({ operation, intervalMs, exitCode: code }: OperationRecord): boolean =>
  operation === 'monitor' &&
  intervalMs === 0 &&
  [exitCode.ok, exitCode.promoted, exitCode.degraded, exitCode.degradedPromoted].some((one) => one === code);

/**
 * Whether the result is a refusal by a program that has not failed since its start. Any other stop is part of a recovery, which
 * would be repeated forever. `cib` does not contain the result yet.
 */
export function isRefusedWhileWorking(cib: Cib, { node, resource, record, hasSucceeded }: ResultOnNode): boolean {
  if (hasSucceeded || !recordsRefusedStop(record) || stopCount(cib, node, resource) >= INFINITY) return false;
  const history = nodeState(cib, node)?.history.find(({ id }) => id === resource);
  const failure = history?.operations.find(({ id }) => id === lastFailureId(resource));
  if (failure === undefined || foundRunning(failure) || recordsRefusedStop(failure)) return true;
  return failure.callId < Number(record.other?.[startCallsName]?.split('-')[0]);
}

const stopCount = (cib: Cib, node: string, resource: string): number =>
  parseScore(transientAttributes(nodeState(cib, node)).get(failCountName(resource, 'stop', 0)) ?? '0') ?? 0;

/** Unlike other failed stops, it counts 1. */
export const withRefusal = (cib: Cib, result: ResultOnNode): Cib =>
  withAttributes(withResult(cib, result), result.node, {
    [failCountName(result.resource, 'stop', 0)]: String(stopCount(cib, result.node, result.resource) + 1),
    [lastFailureName(result.resource, healingNotes.refused, 0)]: '1',
  });

const noteSuffix = `#${healingNotes.refused}_0`;

const standingRefusals = ({ transientAttributes: sets }: NodeState): readonly string[] =>
  sets.flatMap(({ pairs }) =>
    pairs.flatMap(({ name = '', value }) => (value === '1' && name.endsWith(noteSuffix) ? name : [])),
  );

/** Whether a working program on the node has refused to stop, and nothing has asked it again since. */
export const hasStandingRefusal = (state: NodeState): boolean => standingRefusals(state).length > 0;

/** What an operator changes to ask for a stop on this node, or to take that back. */
function requestsOf(cib: Cib, node: string): string {
  const { resources, constraints, nodes } = cib.configuration;
  const permanent = unconditionalValues(nodes.find(({ name }) => name === node)?.attributes ?? []);
  const transient = transientAttributes(nodeState(cib, node));
  const settings = [permanent.get('standby'), transient.get('standby'), transient.get('shutdown')];
  return JSON.stringify([resources, constraints, settings]);
}

/** Withdraws the refusals that a change has made obsolete. If a stop is still required, the program is asked again. */
export function withoutObsoleteRefusals(before: Cib, after: Cib): Cib {
  return after.status.nodes.reduce((cib, state) => {
    const node = state.name ?? state.id;
    const notes = standingRefusals(state);
    if (notes.length === 0 || requestsOf(before, node) === requestsOf(after, node)) return cib;
    return withAttributes(cib, node, Object.fromEntries(notes.map((name) => [name, '0'])));
  }, after);
}
