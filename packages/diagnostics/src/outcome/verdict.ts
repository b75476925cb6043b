/** The one decision of whether a request was fulfilled. The shell, the API and the console all report it. */
import type { FailureRow, StatusReport } from '@systole/api';
import { namesIn } from '@systole/api/resource-names';
import { type Cib, constraintPurpose, resourceIdOf } from '@systole/cib';
import { isRefusedStop, listed } from '@systole/kernel';
import { serviceNameOf, servicesOf } from '@systole/pe/services';
import { affectedBy } from '../decision/remaining-actions.ts';
import { namesChanged } from './awaited-actions.ts';
import { awaitsVersion } from './awaited-versions.ts';
import { killedHeadline, killedPrograms } from './killed-programs.ts';
import { lostServices, type Services } from './lost-services.ts';
import { mayRestart, restartsWith } from './restart-results.ts';
import { unreachableSince } from './unreachable-instances.ts';
import { created, describeFailure, failuresSince, isUnhealthy, type WantedState } from './wanted-state.ts';

export interface Snapshot {
  readonly cib: Cib;
  readonly status: StatusReport;
}

/** What the policy engine predicts for a change. */
export interface Forecast {
  /** The resources that it would act on. */
  readonly touched: readonly string[];
  /** The running primitives that it would leave stopped, although it does not ask for that. */
  readonly stops: readonly string[];
  /** Explains the stops that the plan does not show. */
  readonly reasons?: readonly string[];
  /** The runs of jobs that it would interrupt, with their descriptions. */
  readonly runs?: readonly { readonly id: string; readonly text: string }[];
  /** Why a move would not reach its target. */
  readonly obstacles?: readonly string[];
}

export interface Request {
  /** What the command asks for in particular. */
  readonly wanted?: WantedState | undefined;
  /** Absent if the request has changed nothing. */
  readonly change?: PlannedChange | undefined;
  /** The operator accepts that other services stop. */
  readonly isForced: boolean;
}

export interface PlannedChange {
  readonly before: Snapshot;
  /** The CIB as it was submitted. For a procedure, which rolls back by itself, it is `before.cib`. */
  readonly after: Cib;
  /** The change has been submitted, so the operator has accepted its `stops`. */
  readonly forecast: Forecast;
}

export interface Verdict {
  /** Absent if the request was fulfilled. */
  readonly headline?: string;
  /** Its only fault is that a program had to be killed. */
  readonly isOnlyKilled?: true;
  readonly unmet: readonly string[];
  /** The primitives that the change has stopped, although it did not ask for that or could not be completed. */
  readonly lost: readonly string[];
  /** The request may still be fulfilled, because many agents choose a primary only in a later monitor. */
  readonly awaitsPrimary: boolean;
  /** The request may still be fulfilled, because nodes are installing the files or the release that a start needs. */
  readonly awaitsVersion: boolean;
  /** The request was a move, and the cluster has removed its constraints. */
  readonly isMoveOver?: true;
  /** The new failures of the resources that the change affects. */
  readonly failures: readonly FailureRow[];
  readonly warnings: readonly string[];
}

/** The services of these primitives, as the operator knows them. */
export const servicesNamed = (status: Pick<StatusReport, 'resources'>, ids: readonly string[]): string =>
  listed([...new Set(ids.map((id) => namesIn(status).serviceOf(id)))]);

/** `now` is the cluster after it has done what the request has caused. */
export function verdictOf({ wanted, change, isForced }: Request, now: Snapshot): Verdict {
  const unmet = wanted?.unmet(now.status, now.cib) ?? [];
  const unreached = 'the cluster did not reach the requested state';
  const concerned = new Set(wanted?.concerns(now.status).map(serviceNameOf));
  const unpromoted = [...servicesOf(now.status).values()].flatMap(({ name, state }) =>
    state === 'no-primary' ? name : [],
  );
  const awaitsPrimary = unpromoted.some((name) => concerned.has(name));
  const isHeldUp = (others: readonly string[]): boolean =>
    awaitsVersion(now.status, now.cib.configuration, [...concerned, ...others]);
  if (change === undefined)
    return {
      ...headed(unreached, unmet),
      lost: [],
      awaitsPrimary,
      awaitsVersion: isHeldUp([]),
      failures: [],
      warnings: [],
    };
  const { before, after, forecast } = change;
  const isAffected = affectedBy(after.configuration, [...forecast.touched, ...namesChanged(before.cib, after)]);
  const isOwn = (resource: string): boolean => isAffected({ operation: 'stop', resource });
  const failures = failuresSince(before.status, now.status).filter(({ resource }) => isOwn(resource));
  const names = namesIn(now.status);
  const refusals = failures.filter(isRefusal);
  if (refusals.length > 0) {
    const served = [...working(before.status).values()].flatMap(({ name, state }) => (state === 'up' ? name : []));
    return {
      headline: 'the change could not be completed',
      unmet: refusals.map((one) => describeFailure(one, names)),
      lost: served.filter(isOwn),
      awaitsPrimary: false,
      awaitsVersion: false,
      failures,
      warnings: [],
    };
  }
  const lost = isForced
    ? []
    : lostServices(working(before.status), working(now.status), now.cib.configuration).filter(
        (name) => isOwn(name) && !forecast.stops.includes(name),
      );
  const isRestarted = mayRestart(before.cib, after);
  const stalled = (now.status.rollingRestarts ?? [])
    .filter(({ resource }) => isRestarted(resource))
    .map(
      ({ resource, outdated, stall }) =>
        `${resource} still has the old definition on ${outdated.join(', ')}${stall === undefined ? '' : `, because ${stall.text}`}`,
    );
  const isNamed = restartsWith(after.configuration, wanted?.resources ?? []);
  const unreachable = unreachableSince(before.cib, now.status).flatMap(({ resource, text }) =>
    isRestarted(resource) || isNamed(resource) ? text : [],
  );
  const added = wanted === undefined ? created(before.cib.configuration, after.configuration).unmet(now.status) : [];
  const causes = failures.map((one) => describeFailure(one, names));
  const reasons = [...causes.filter((one) => !unmet.some((text) => text.includes(one))), ...(forecast.obstacles ?? [])];
  const problems = [
    lost.length > 0
      ? { headline: `the change stopped ${servicesNamed(now.status, lost)}`, unmet: [...unmet, ...causes] }
      : headed(unreached, [...unmet, ...(unmet.length > 0 ? reasons : []), ...added]),
    headed('the change was saved, but not applied everywhere', stalled),
    headed('the restart has finished, but clients are not served', isForced ? [] : unreachable),
    { ...headed(killedHeadline, killedPrograms(before, now.status, isOwn)), isOnlyKilled: true as const },
  ];
  const moves = new Set(movesBegun(before.cib, after).map(({ id }) => id));
  const isMoveOver = moves.size > 0 && !now.cib.configuration.constraints.some(({ id }) => moves.has(id));
  return {
    ...(isMoveOver && { isMoveOver }),
    ...(problems.find(({ headline }) => headline !== undefined) ?? { unmet: [] }),
    lost,
    awaitsPrimary: awaitsPrimary || (added.length > 0 && unpromoted.some(isOwn)),
    awaitsVersion: isHeldUp([...lost, ...(added.length > 0 ? [...servicesOf(now.status).keys()].filter(isOwn) : [])]),
    failures,
    warnings: isForced ? unreachable : [],
  };
}

/** The temporary constraints that a change adds or replaces. */
export const movesBegun = (before: Cib, after: Cib) =>
  after.configuration.constraints.flatMap((one) =>
    one.kind === 'location' &&
    constraintPurpose(one) === 'move' &&
    !before.configuration.constraints.some(
      (old) =>
        old.id === one.id && old.kind === 'location' && old.node === one.node && constraintPurpose(old) === 'move',
    )
      ? one
      : [],
  );

/** The program is still running, because a stop would have lost its data. */
export const isRefusal = ({ operation, result }: FailureRow): boolean => operation === 'stop' && isRefusedStop(result);

const headed = (headline: string, unmet: readonly string[]): Pick<Verdict, 'headline' | 'unmet'> =>
  unmet.length === 0 ? { unmet } : { headline, unmet };

/** A primitive that fails its health check wherever it runs serves nobody. */
const working = (status: StatusReport): Services =>
  new Map(
    [...servicesOf(status)].map(([name, service]) => [
      name,
      service.state === 'up' && isUnhealthy(status, name) ? { ...service, state: 'down' } : service,
    ]),
  );

/** Those of `ids` that do not serve clients. */
export const stillDown = (status: StatusReport, ids: readonly string[]): readonly string[] => {
  const services = working(status);
  return ids.filter((id) => services.get(resourceIdOf(id))?.state !== 'up');
};

/** Maximum number of unmet conditions in a message. */
const unmetShownMax = 8;

export const withUnmet = (text: string, unmet: readonly string[]): string =>
  unmet.length === 0 ? text : `${text}: ${unmet.slice(0, unmetShownMax).join('; ')}`;
