/** Verifies that services are up while a node is out of service, and rolls the procedure back if they are not. */
import { type Cib, configuredNames, policyInput, type Procedure, resourceIdOf, withProcedure } from '@systole/cib';
import type { Present } from '@systole/diagnostics/decision/plan';
import { type ClusterState, isPrimitive, readClusterState, servicesIn } from '@systole/pe';
import { isUnavailable, type Service } from '@systole/pe/services';
import type { Predicting } from './prediction.ts';
import { endStandby, failProcedure, mayEndStandby, withData } from './record.ts';

export interface Snapshot {
  readonly cib: Cib;
  readonly present: Present;
  /** The cluster has quorum and nothing to do, apart from the retries that `isOnlyRetrying` accepts. */
  readonly isIdle: boolean;
}

/** An idle cluster may be waiting for an attribute. A database agent can take several monitors to choose a primary. */
const graceMs = { stopped: 3000, noPrimary: 30_000 };

export const stateOf = (cib: Cib, present: Present): ClusterState =>
  readClusterState(policyInput(cib, 'recorded'), present);

/** The services that should be up and are not known to be, or whose health check fails wherever they run. */
export const downIn = (state: ClusterState): readonly string[] =>
  [...servicesIn(state).values()]
    .filter((one) => (isUnavailable(one) || isUnhealthy(one, state)) && !one.isFenceDevice)
    .map(({ name }) => name);

function isUnhealthy({ name, servers }: Service, { instancesByConfigId }: ClusterState): boolean {
  const sick = (instancesByConfigId.get(name) ?? [])
    .flatMap((instance) => (isPrimitive(instance) ? [...instance.backoffs.values()] : []))
    .filter((backoff) => backoff.isUnhealthy);
  return sick.length > 0 && servers.every((server) => sick.some(({ node }) => node.name === server));
}

/** The services that have gone down during the procedure. `data.down` lists those that may be; without it, all may. */
export function lostServices({ data: { down } = {} }: Procedure, state: ClusterState): readonly string[] {
  return down === undefined ? [] : downIn(state).filter((name) => !down.split(' ').includes(name));
}

/** The resources whose start or promotion has failed during the procedure, unless they were down before it. */
export const failedTakeovers = (procedure: Procedure, state: ClusterState): readonly string[] =>
  state.nodes
    .flatMap(({ failures }) => [...failures])
    .filter(([, all]) =>
      all.some((one) => ['start', 'promote'].includes(one.operation) && one.lastFailure >= procedure.startedAt),
    )
    .map(([name]) => resourceIdOf(name))
    .filter((name) => !wasDown(procedure, name));

/** Whether the service was down before the procedure, or may stop during it. */
export const wasDown = ({ data }: Procedure, resource: string): boolean =>
  data?.['down']?.split(' ').includes(resourceIdOf(resource)) === true;

/** Records in `data.outageSince` when an idle cluster was first seen without a service. Returns the same object if that is current. */
function timeOutage({ isIdle, present }: Snapshot, procedure: Procedure, state: ClusterState): Procedure {
  const isLost = lostServices(procedure, state).length > 0;
  if (procedure.data?.['outageSince'] !== undefined)
    return isLost ? procedure : withData(procedure, { outageSince: undefined });
  return isLost && isIdle ? withData(procedure, { outageSince: String(present.now) }) : procedure;
}

/** The lost services, once waiting is futile: the grace period is over, or a takeover has failed and no other is planned. */
export function* lastingOutage(
  snapshot: Snapshot,
  procedure: Procedure,
  state: ClusterState,
): Predicting<readonly string[]> {
  const { cib, present, isIdle } = snapshot;
  const lost = lostServices(procedure, state);
  const services = servicesIn(state);
  const grace = lost.some((name) => services.get(name)?.state === 'no-primary') ? graceMs.noPrimary : graceMs.stopped;
  if (isIdle && present.now - Number(procedure.data?.['outageSince'] ?? Infinity) >= grace) return lost;
  const failed = failedTakeovers(procedure, state).filter((name) => lost.includes(name));
  if (failed.length === 0) return [];
  const settled = yield { query: { type: 'settle' }, cib, present };
  const staysDown = settled === undefined ? [] : lostServices(procedure, stateOf(settled, present));
  return failed.some((name) => staysDown.includes(name)) ? staysDown : [];
}

/** Whether ending the procedure's standby may bring back one of these services. Without a prediction, it is worth trying. */
export function* wouldRecover(
  { cib, present }: Snapshot,
  procedure: Procedure,
  lost: readonly string[],
): Predicting<boolean> {
  const settled = yield { query: { type: 'settle', countsOnRetries: true }, cib: endStandby(cib, procedure), present };
  if (settled === undefined) return true;
  const after = [...servicesIn(stateOf(settled, present)).values()];
  // A replica's promotion score is known only once it runs.
  return after.some(
    ({ name, state, rows }) =>
      lost.includes(name) && (state === 'up' || rows.some(({ nodes }) => nodes.includes(procedure.node))),
  );
}

export const describeOutage = (lost: readonly string[], { configuration }: Cib): string =>
  `${configuredNames(configuration).all(lost).join(', ')} could not run on the other nodes`;

/** The next change, if any. A lasting outage fails the procedure, and ends its standby if that helps. */
export function* rescueServices(
  snapshot: Snapshot,
  procedure: Procedure,
  state: ClusterState,
): Predicting<Cib | undefined> {
  if (!mayEndStandby(procedure)) return undefined;
  const { cib } = snapshot;
  const lost = yield* lastingOutage(snapshot, procedure, state);
  if (lost.length === 0) {
    const timed = timeOutage(snapshot, procedure, state);
    return timed === procedure ? undefined : withProcedure(cib, timed);
  }
  const { failure = describeOutage(lost, cib) } = procedure;
  if (yield* wouldRecover(snapshot, procedure, lost)) return endStandby(cib, { ...procedure, failure });
  return procedure.failure === undefined ? failProcedure(cib, procedure, failure) : undefined;
}
