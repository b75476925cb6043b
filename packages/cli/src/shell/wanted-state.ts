/**
 * The state that a command expects the cluster to reach, checked against the status. An idle cluster has not
 * necessarily reached it: a stop may have failed, a node may be offline, or a resource may be unmanaged.
 */
import type { FailureRow, ResourceRow, StatusReport } from '@systole/api';
import { namesIn, type ResourceNames } from '@systole/api/resource-names';
import { resourceIdOf } from '@systole/cib';
import type { Draft } from '@systole/language/draft/draft';
import { membersOf } from '@systole/language/model/items';
import { isKnownToRun, isUnavailable, type Service, servicesOf } from '@systole/pe/services';

export interface WantedState {
  /** Describes each condition that is not met. */
  readonly unmet: (report: StatusReport) => readonly string[];
  /** The resources that the state applies to. */
  readonly concerns: (report: StatusReport) => readonly ResourceRow[];
  /** The ids of the resources that the command is about. Absent if it may affect any. */
  readonly resources?: readonly string[];
}

/** A resource that has its own status rows: a primitive, or a bundle with its contents. */
export interface Subject {
  readonly id: string;
  readonly kind: 'primitive' | 'bundle';
  /** Whether the resource is in a clone and so runs on several nodes. */
  readonly isCloned: boolean;
}

/** Expands primitives, groups and clones to their subjects. */
export function subjectsOf(draft: Draft, ids: readonly string[]): readonly Subject[] {
  const within = (id: string, isCloned: boolean): readonly Subject[] => {
    const item = draft.find(id);
    if (item === undefined) return [];
    if (item.kind === 'primitive' || item.kind === 'bundle') return [{ id, kind: item.kind, isCloned }];
    return membersOf(item).flatMap((member) => within(member, isCloned || item.kind === 'clone'));
  };
  return ids.flatMap((id) => within(id, isInClone(draft, id)));
}

function isInClone(draft: Draft, id: string): boolean {
  const outer = draft.containerOf(id);
  return outer !== undefined && (outer.kind === 'clone' || isInClone(draft, outer.id));
}

const isOf = (row: ResourceRow, subject: Subject): boolean =>
  subject.kind === 'bundle' ? row.within === subject.id : [resourceIdOf(row.id), row.inside].includes(subject.id);

const isActive = ({ role, nodes }: ResourceRow): boolean => role !== 'Stopped' && nodes.length > 0;

/** Counts a subject's running instances, excluding those that are starting or stopping. */
const placesOf = (report: StatusReport, subject: Subject): number =>
  report.resources
    .filter((row) => isOf(row, subject) && isKnownToRun(row))
    .reduce((sum, { nodes }) => sum + nodes.length, 0);

const described = ({ id, role, nodes }: ResourceRow, names: ResourceNames): string =>
  `${names.of(id)} is ${role}${nodes.length === 0 ? '' : ` on ${nodes.join(', ')}`}`;

const concerning =
  (subjects: readonly Subject[]): WantedState['concerns'] =>
  ({ resources }) =>
    resources.filter((row) => subjects.some((subject) => isOf(row, subject)));

const isUnhealthy = ({ degraded = [], resources }: StatusReport, id: string): boolean => {
  const sick = degraded.filter(
    ({ resource, healthCheck }) => healthCheck === 'unhealthy' && resourceIdOf(resource) === id,
  );
  const nodes = resources.filter((row) => resourceIdOf(row.id) === id).flatMap((row) => row.nodes);
  return sick.length > 0 && nodes.every((node) => sick.some((one) => one.node === node));
};

/** Describes the new services that are unhealthy, or down in a way that `hasFailed` accepts. */
function failedCreations(
  subjects: readonly Subject[],
  hasFailed: (service: Service<ResourceRow>, report: StatusReport) => boolean,
): WantedState {
  const concerns = concerning(subjects);
  const unmet = (report: StatusReport): readonly string[] =>
    [...servicesOf({ ...report, resources: concerns(report) }).values()].flatMap((service) => {
      if (isUnhealthy(report, service.name)) return `${service.name} was created, but its health check fails`;
      return isUnavailable(service) && hasFailed(service, report)
        ? `${service.name} was created, but is not running`
        : [];
    });
  return { concerns, resources: idsOf(subjects), unmet };
}

const idsOf = (subjects: readonly Subject[]): readonly string[] => subjects.map(({ id }) => id);

export function stopped(subjects: readonly Subject[]): WantedState {
  const concerns = concerning(subjects);
  return {
    concerns,
    resources: idsOf(subjects),
    unmet: (report) =>
      concerns(report)
        .filter(isActive)
        .map((row) => described(row, namesIn(report))),
  };
}

/**
 * Every subject is running and has not failed, and no clone has new failures since `before`. After a restart, each
 * subject must also have as many instances as before.
 */
export function started(
  subjects: readonly Subject[],
  before: StatusReport | undefined,
  isRestart = false,
): WantedState {
  const concerns = concerning(subjects);
  const unmet = (report: StatusReport): readonly string[] => {
    const services = servicesOf(report);
    const names = namesIn(report);
    const missing = subjects.flatMap((subject) => {
      const name = names.of(subject.id);
      const places = placesOf(report, subject);
      const { state } = services.get(subject.id) ?? {};
      if (state === 'crash-loop') return [`${name} is in a crash loop`];
      if (isUnhealthy(report, subject.id))
        return [`${names.checkedBy(subject.id)} is running, but its health check fails`];
      if (places === 0) return [`${name} is not running`];
      const earlier = isRestart && before !== undefined ? placesOf(before, subject) : 0;
      return places < earlier ? [`${name} has ${places} of ${earlier} instances running`] : [];
    });
    const failed = concerns(report)
      .filter((row) => row.failed)
      .map((row) => `${names.of(row.id)} has failed${row.nodes.length === 0 ? '' : ` on ${row.nodes.join(', ')}`}`);
    const cloned = subjects.filter(({ isCloned }) => isCloned);
    return [...missing, ...failed, ...(before === undefined ? [] : newFailures(cloned, before, report))];
  };
  return { concerns, resources: idsOf(subjects), unmet };
}

/** The new primitive is not down because it failed. One that only waits for a later constraint is fine. */
export const created = (id: string): WantedState =>
  failedCreations([{ id, kind: 'primitive', isCloned: false }], hasFailures);

const hasFailures = ({ name, rows }: Service<ResourceRow>, { failures }: StatusReport): boolean =>
  rows[0]?.failedProbes !== undefined || failures.some((one) => isFailureOf(one, name));

/** None of the new resources is down, unless they wait for a primary: many agents choose one only in a later monitor. */
export const deployed = (subjects: readonly Subject[]): WantedState =>
  failedCreations(subjects, (service, report) => {
    const services = servicesOf({ ...report, resources: concerning(subjects)(report) });
    return hasFailures(service, report) || services.values().every(({ state }) => state !== 'no-primary');
  });

/** None of these primitives is down, unless the same change has stopped it on purpose. */
export function notLost(ids: readonly string[]): WantedState {
  const concerns = concerning(ids.map((id): Subject => ({ id, kind: 'primitive', isCloned: false })));
  const unmet: WantedState['unmet'] = (report) =>
    [...servicesOf(report).values()]
      .filter((service) => ids.includes(service.name) && isUnavailable(service))
      .map(({ name }) => `${namesIn(report).of(name)} is not running`);
  return { concerns, unmet };
}

/** No subject has failed again since the cleanup. */
export function withoutFailures(subjects: readonly Subject[], node: string | undefined): WantedState {
  const concerns = concerning(subjects);
  const isThere = (nodes: readonly string[]): boolean => node === undefined || nodes.includes(node);
  return {
    concerns,
    resources: idsOf(subjects),
    unmet: (report) => [
      ...report.failures
        .filter((one) => subjects.some(({ id }) => isFailureOf(one, id)) && isThere([one.node]))
        .map((one) => describeFailure(one, namesIn(report))),
      ...concerns(report)
        .filter((row) => row.failed && isThere(row.nodes) && !report.failures.some((one) => isFailureOf(one, row.id)))
        .map((row) => `${described(row, namesIn(report))} and has failed`),
    ],
  };
}

const isFailureOf = ({ resource }: FailureRow, id: string): boolean => resourceIdOf(resource) === resourceIdOf(id);

const describeFailure = ({ resource, node, operation, reason }: FailureRow, names: ResourceNames): string =>
  `${names.operation(resource, operation)} of ${names.of(resource)} on ${node} failed${reason === undefined ? '' : `: ${reason}`}`;

/** Describes the failures whose count has increased since `before`. */
function newFailures(subjects: readonly Subject[], before: StatusReport, after: StatusReport): readonly string[] {
  const isSame = (a: FailureRow, b: FailureRow): boolean =>
    a.resource === b.resource && a.node === b.node && a.operation === b.operation && a.intervalMs === b.intervalMs;
  return after.failures
    .filter((one) => subjects.some(({ id }) => isFailureOf(one, id)))
    .filter((one) => one.count > (before.failures.find((each) => isSame(each, one))?.count ?? 0))
    .map((one) => describeFailure(one, namesIn(after)));
}

/** At least one instance is promoted or, if `isWanted` is false, none is. */
export function promoted(subjects: readonly Subject[], isWanted: boolean): WantedState {
  const concerns = concerning(subjects);
  return {
    concerns,
    resources: idsOf(subjects),
    unmet: (report) => {
      const there = concerns(report).filter(({ role }) => /^(?:Promoted|Promoting|Demoting)$/.test(role));
      if (!isWanted) return there.map((row) => described(row, namesIn(report)));
      return there.some((row) => row.role === 'Promoted' && isKnownToRun(row))
        ? []
        : [`${subjects.map(({ id }) => id).join(', ')} is not promoted on any node`];
    },
  };
}

/** No resources are running on these nodes. */
export function emptied(nodes: readonly string[]): WantedState {
  const concerns: WantedState['concerns'] = ({ resources }) =>
    resources.filter((row) => isActive(row) && row.nodes.some((node) => nodes.includes(node)));
  return {
    concerns,
    unmet: (report) =>
      concerns(report).map((row) => `${namesIn(report).of(row.id)} is still running on ${row.nodes.join(', ')}`),
  };
}
