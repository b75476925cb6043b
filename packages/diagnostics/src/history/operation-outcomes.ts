/** The outcome of a restart or a move, which the cluster stores when it finishes one. */
import {
  type Cib,
  type ConfigurationRecord,
  configuredNames,
  earlierConfigurations,
  type Ending,
  operationKinds,
  type OperationRecord,
  originOf,
  type PendingOperation,
  pendingOperations,
  policyInput,
  proceduresIn,
  type ReplicaState,
  resourceIdOf,
  serviceOf,
  servicesOfConfiguration,
  withOutcome,
} from '@systole/cib';
import { byCodeUnit, describeOutcome, type Epoch, listed } from '@systole/kernel';
import { readClusterState, servicesIn } from '@systole/pe';
import { isUnavailable, type Service } from '@systole/pe/services';

interface Finish {
  readonly operation: PendingOperation;
  readonly self: string;
  readonly now: Epoch;
}

/** The run's ID names the commit that began it, so that the history can show the two as one command. */
const runPrefix = 'change-';

export const epochOfRun = (runId: string): number | undefined =>
  runId.startsWith(runPrefix) ? Number(runId.slice(runPrefix.length)) : undefined;

/** Leaves out an operation that is a step of a procedure, because that has an outcome of its own. */
export function withOperationOutcomes(replica: ReplicaState, { operation, self, now }: Finish): Cib {
  const { cib } = replica;
  const begun = beginningOf(replica, operation);
  if (begun === undefined || operation.kind === 'relocate' || originOf(begun).type === 'service') return cib;
  const run = {
    runId: `${runPrefix}${begun.version.epoch}`,
    kind: operationKinds[operation.kind],
    node: self,
    holder: self,
    user: begun.user,
    command: begun.command ?? operation.kind,
    startedAt: Math.floor(begun.at),
    step: 'finished',
  };
  const primitives = servicesIn(readClusterState(policyInput(cib, true), { now, timeZone: 'UTC' }));
  const busy = proceduresIn(cib.status).map((one) => serviceOf(one));
  return servicesOfConfiguration(cib.configuration)
    .filter(({ name, ids }) => !busy.includes(name) && operation.resources.some((id) => ids.includes(id)))
    .reduce((result, { name, ids }) => {
      const parts = ids.flatMap((id) => primitives.get(id) ?? []);
      const ending = endingOf(cib, operation, parts, run.startedAt);
      return ending === undefined
        ? result
        : withOutcome(result, { ...run, data: { service: name } }, { ...ending, now });
    }, cib);
}

/** The commit that last changed the operation's elements. A second move of a resource replaces the first. */
function beginningOf(replica: ReplicaState, { ids }: PendingOperation): ConfigurationRecord | undefined {
  const elementsIn = (configuration: Cib['configuration']): string =>
    JSON.stringify([
      pendingOperations(configuration).flatMap((one) => one.ids.filter((id) => ids.includes(id))),
      configuration.constraints.filter(({ id }) => ids.includes(id)),
    ]);
  const present = elementsIn(replica.cib.configuration);
  let index = replica.records.length;
  for (const earlier of earlierConfigurations(replica)) {
    index -= 1;
    if (elementsIn(earlier) !== present) return replica.records[index];
  }
  return undefined;
}

/** Undefined if the result is not known yet, as while a database chooses its primary. */
function endingOf(
  cib: Cib,
  operation: PendingOperation,
  parts: readonly Service[],
  startedAt: number,
): Omit<Ending, 'now'> | undefined {
  const names = configuredNames(cib.configuration);
  const [failure] = failuresSince(cib, startedAt)
    .filter(({ id }) => parts.some(({ name }) => name === id))
    .toSorted((a, b) => (a.record.lastChange ?? 0) - (b.record.lastChange ?? 0) || byCodeUnit(a.node, b.node));
  if (failure !== undefined) {
    const { id, node, record } = failure;
    const cause = `${names.of(id)} failed to ${record.operation} on ${node}: ${describeOutcome(record)}`;
    return { result: 'failed', cause, failedOn: node };
  }
  if (parts.every(({ state }) => state === 'unwanted')) return { result: 'cancelled' };
  const down = parts.filter(isUnavailable);
  if (down.some(({ state }) => state === 'changing' || state === 'no-primary')) return undefined;
  if (down[0] !== undefined) return { result: 'failed', cause: `${names.of(down[0].name)} is not running` };
  const moved = parts.filter(({ name, rows }) =>
    [name, rows[0]?.within].some((id) => operation.resources.includes(id ?? '')),
  );
  const nodes = [...new Set(moved.flatMap(({ servers }) => servers))];
  const isMissed = cib.configuration.constraints.some(
    (one) =>
      one.kind === 'location' &&
      operation.kind === 'move' &&
      operation.ids.includes(one.id) &&
      one.node !== undefined &&
      nodes.length > 0 &&
      nodes.includes(one.node) !== (one.score ?? 0) > 0,
  );
  return isMissed ? { result: 'failed', cause: `it is on ${listed(nodes)}` } : { result: 'succeeded' };
}

interface Failure {
  readonly id: string;
  readonly node: string;
  readonly record: OperationRecord;
}

/** The failed operations other than monitors, which a restart or a move has not caused. */
const failuresSince = ({ status }: Cib, since: number): readonly Failure[] =>
  status.nodes.flatMap(({ id: nodeId, name: node = nodeId, history }) =>
    history.flatMap(({ id, operations }) =>
      operations
        .filter((one) => one.id.endsWith('_last_failure_0') && one.operation !== 'monitor')
        .filter(({ lastChange = 0 }) => lastChange >= since)
        .map((record) => ({ id: resourceIdOf(id), node, record })),
    ),
  );
