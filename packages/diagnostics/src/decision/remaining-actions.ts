/**
 * Interprets the actions that a busy cluster has left. Retries can keep a cluster busy indefinitely, so commands and
 * procedures wait only for the actions that concern them.
 */
import type { WaitingAction } from '@systole/api';
import { type Cib, type Configuration, healthOf, type OperationRecord, parseScore, resourceIdOf } from '@systole/cib';
import { dependenciesOf } from './dependencies.ts';

/** The stop that belongs to a recovery begins within this time of the failure. */
const recoveryStopSeconds = 10;

/** The fail count of a resource that has not run since it last failed; otherwise 0. */
export function unrecoveredFailures({ status }: Cib, resource: string): number {
  const id = resourceIdOf(resource);
  const attributes = status.nodes.flatMap(({ transientAttributes }) =>
    transientAttributes.flatMap(({ pairs }) => pairs),
  );
  const valuesOf = (prefix: string): readonly string[] =>
    attributes
      .filter(
        ({ name = '' }) =>
          name.startsWith(prefix) && resourceIdOf(name.slice(prefix.length).split('#')[0] ?? '') === id,
      )
      .map(({ value = '' }) => value);
  const count = valuesOf('fail-count-').reduce((sum, value) => sum + (parseScore(value) ?? 0), 0);
  if (count === 0) return 0;
  const records = status.nodes
    .flatMap(({ history }) => history.filter((one) => resourceIdOf(one.id) === id))
    .flatMap(({ operations }) => operations);
  const endOf = ({ lastChange = 0, execMs = 0 }: OperationRecord): number => lastChange + Math.ceil(execMs / 1000);
  // The attribute has the time at which the failed operation began.
  const failedAt = Math.max(
    ...valuesOf('last-failure-').map((value) => Number(value) || 0),
    ...records.filter((record) => record.id.endsWith('_last_failure_0')).map(endOf),
  );
  // A node keeps only its last operation, so a later stop is all that remains of a successful start.
  const hasRun = (record: OperationRecord): boolean =>
    record.operation === 'stop'
      ? (record.lastChange ?? 0) > failedAt + recoveryStopSeconds
      : isActivation(record) && record.exitCode === 0 && healthOf(record) === undefined && endOf(record) > failedAt;
  return records.some(hasRun) ? 0 : count;
}

export const isActivation = ({ operation }: Pick<WaitingAction, 'operation'>): boolean =>
  operation === 'start' || operation === 'promote';

/** Whether the action starts a resource that is down after at least `failuresMin` failures, or one that waits for it. */
export function isRecovery(cib: Cib, action: WaitingAction, failuresMin = 1): boolean {
  const { resource } = action.waitsFor ?? action;
  return isActivation(action) && resource !== undefined && unrecoveredFailures(cib, resource) >= failuresMin;
}

/**
 * Returns a test of whether an action may be part of a change to these resources: it is about one of them, their group,
 * clone or bundle, or a resource that follows them because of a constraint. Fencing and shutdowns concern everything.
 */
export function affectedBy(configuration: Configuration, ids: readonly string[]): (action: WaitingAction) => boolean {
  const { resources, constraints } = dependenciesOf(configuration);
  const tops = new Map(resources.flatMap((top) => [top.id, ...top.members].map((id) => [id, top] as const)));
  // The containers, addresses and connections of a bundle are named after it.
  const bundles = resources.filter(({ kind }) => kind === 'bundle').toSorted((a, b) => b.id.length - a.id.length);
  const topOf = (id: string): string =>
    (tops.get(resourceIdOf(id)) ?? bundles.find((bundle) => id.startsWith(`${bundle.id}-`)))?.id ?? resourceIdOf(id);
  const followers = Map.groupBy(
    constraints.flatMap(({ kind, primary, dependent }) => {
      const isCloned = ['clone', 'bundle'].includes(tops.get(primary)?.kind ?? '');
      const [from, to] = [topOf(primary), topOf(dependent)];
      // A dependent also pulls its primary along, unless that runs on several nodes anyway.
      return [{ from, to }, ...(kind === 'colocation' && !isCloned ? [{ from: to, to: from }] : [])];
    }),
    ({ from }) => from,
  );
  const affected = new Set(ids.map(topOf));
  for (const id of affected) for (const { to } of followers.get(id) ?? []) affected.add(to);
  return ({ resource }) => resource === undefined || affected.has(topOf(resource));
}
