/**
 * The state that a command expects the cluster to reach, checked against the status. An idle cluster has not
 * necessarily reached it: a stop may have failed, a node may be offline, or a resource may be unmanaged.
 */
import type { FailureRow, ResourceRow, StatusReport } from '@systole/api';
import { namesIn, type ResourceNames } from '@systole/api/resource-names';
import { allPrimitives, type Cib, type Configuration, resourceIdOf } from '@systole/cib';
import { Draft } from '@systole/language/draft/draft';
import { namesWithin, rowsNamed } from '@systole/language/edits/find';
import { placesOf, type Target } from '@systole/language/edits/move';
import { notRestarted } from '@systole/language/edits/restart';
import { membersOf } from '@systole/language/model/items';
import { isKnownToRun, isUnavailable, type Service, servicesOf } from '@systole/pe/services';
import { shutdownsAbortedSince } from '../findings/postgresql.ts';

export interface WantedState {
  /** Describes each condition that is not met. Without the CIB, only those that the status shows. */
  readonly unmet: (report: StatusReport, cib?: Cib) => readonly string[];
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
const instancesOf = (report: StatusReport, subject: Subject): number =>
  report.resources
    .filter((row) => isOf(row, subject) && isKnownToRun(row))
    .reduce((sum, { nodes }) => sum + nodes.length, 0);

const described = ({ id, role, nodes }: ResourceRow, names: ResourceNames): string =>
  `${names.of(id)} is ${role}${nodes.length === 0 ? '' : ` on ${nodes.join(', ')}`}`;

const concerning =
  (subjects: readonly Subject[]): WantedState['concerns'] =>
  ({ resources }) =>
    resources.filter((row) => subjects.some((subject) => isOf(row, subject)));

export const isUnhealthy = ({ degraded = [], resources }: StatusReport, id: string): boolean => {
  const sick = degraded.filter(
    ({ resource, healthCheck }) => healthCheck === 'unhealthy' && resourceIdOf(resource) === id,
  );
  const nodes = resources.filter((row) => resourceIdOf(row.id) === id).flatMap((row) => row.nodes);
  return sick.length > 0 && nodes.every((node) => sick.some((one) => one.node === node));
};

/** Describes the services that are unhealthy, have no primary, or are down in a way that `hasFailed` accepts. */
function noneFailed(
  subjects: readonly Subject[],
  hasFailed: (service: Service<ResourceRow>, report: StatusReport) => boolean,
  isNew = true,
): WantedState {
  const concerns = concerning(subjects);
  const unmet = (report: StatusReport): readonly string[] =>
    [...servicesOf({ ...report, resources: concerns(report) }).values()].flatMap((service) => {
      const name = isNew ? `${service.name} was created, but` : namesIn(report).of(service.name);
      if (isUnhealthy(report, service.name))
        return `${name} ${isNew ? 'its health check fails' : 'fails its health check'}`;
      if (service.state === 'no-primary') return `${name} has no primary`;
      return isUnavailable(service) && hasFailed(service, report) ? `${name} is not running` : [];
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
      const places = instancesOf(report, subject);
      const { state } = services.get(subject.id) ?? {};
      if (state === 'crash-loop') return [`${name} is in a crash loop`];
      if (state === 'no-primary') return [`${name} has no primary`];
      if (isUnhealthy(report, subject.id))
        return [`${names.checkedBy(subject.id)} is running, but its health check fails`];
      if (places === 0) return [`${name} is not running`];
      const earlier = isRestart && before !== undefined ? instancesOf(before, subject) : 0;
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

/** No new primitive has failed or lacks a primary. One that only waits for a later constraint is fine. */
export function created(before: Configuration, after: Configuration): WantedState {
  const known = new Set(allPrimitives(before.resources).map(({ id }) => id));
  const added = allPrimitives(after.resources).filter(({ id }) => !known.has(id));
  return noneFailed(
    added.map(({ id }) => asSubject(id)),
    hasFailures,
  );
}

const asSubject = (id: string): Subject => ({ id: resourceIdOf(id), kind: 'primitive', isCloned: false });

/** The primitives that a name refers to or, without one, all of them. */
export const subjectsNamed = ({ resources }: StatusReport, name: string | undefined): readonly Subject[] =>
  [...new Set((name === undefined ? resources : rowsNamed(resources, name)).map(({ id }) => id))].map(asSubject);

const hasFailures = ({ name, rows }: Service<ResourceRow>, { failures }: StatusReport): boolean =>
  rows[0]?.failedProbes !== undefined || failures.some((one) => isFailureOf(one, name));

/** None of the resources is down. */
export const deployed = (subjects: readonly Subject[], isNew = true): WantedState =>
  noneFailed(subjects, () => true, isNew);

/** For a command that replaces the whole configuration: every resource that should run is running. */
export function allDeployed(configuration: Configuration): WantedState {
  const ids = configuration.resources.map(({ id }) => id);
  return deployed(subjectsOf(new Draft(configuration), ids), false);
}

/** Asks for nothing in particular, and limits the wait to the resources that the change touches. */
export const unspecific: WantedState = { concerns: () => [], resources: [], unmet: () => [] };

/** The resources have been stopped, and run again. `draft` and `cib` are the configuration and the CIB before the restart. */
export function restarted(draft: Draft, ids: readonly string[], before: StatusReport, cib: Cib): WantedState {
  const running = started(subjectsOf(draft, ids), before, true);
  const unmet: WantedState['unmet'] = (report, now) => {
    const down = running.unmet(report);
    if (now === undefined || down.length > 0) return down;
    return [
      ...notRestarted(cib.status, now.status, namesWithin(draft, ids)).map(
        ({ id, node }) => `${namesIn(before).of(id)} was not stopped on ${node}`,
      ),
      ...shutdownsAbortedSince(cib, now).map(({ text, cause }) => `${text}: ${cause}`),
    ];
  };
  return { ...running, unmet };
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

export const describeFailure = ({ resource, node, operation, reason }: FailureRow, names: ResourceNames): string =>
  `${names.operation(resource, operation)} of ${names.of(resource)} on ${node} failed${reason === undefined ? '' : `: ${reason}`}`;

/** The failures whose count has increased since `before`. */
export function failuresSince(before: StatusReport, after: StatusReport): readonly FailureRow[] {
  const isSame = (a: FailureRow, b: FailureRow): boolean =>
    a.resource === b.resource && a.node === b.node && a.operation === b.operation && a.intervalMs === b.intervalMs;
  return after.failures.filter((one) => one.count > (before.failures.find((each) => isSame(each, one))?.count ?? 0));
}

const newFailures = (subjects: readonly Subject[], before: StatusReport, after: StatusReport): readonly string[] =>
  failuresSince(before, after)
    .filter((one) => subjects.some(({ id }) => isFailureOf(one, id)))
    .map((one) => describeFailure(one, namesIn(after)));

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

export const outOfStandby = (nodes: readonly string[]): WantedState => ({
  concerns: () => [],
  unmet: (report) =>
    report.nodes
      .filter(({ name, standby: isStill }) => nodes.includes(name) && isStill === true)
      .map(({ name }) => `${name} is still in standby`),
});

export const bannedFrom = (id: string, node: string): WantedState => ({
  concerns: ({ resources }) => rowsNamed(resources, id),
  resources: [id],
  unmet: ({ resources }) => (placesOf(resources, id).includes(node) ? [`${id} is still on ${node}`] : []),
});

/** The resource runs on `node` or, if no node is given, on none of its previous nodes. Other instances may stay where they are. */
export function placedElsewhere(draft: Draft, { id, node, at }: Target): WantedState {
  const hasInstances = ['clone', 'bundle'].includes(draft.find(id)?.kind ?? '');
  const isAsked = (place: string): boolean => (node === undefined ? !at.includes(place) : place === node);
  return {
    concerns: ({ resources }) => rowsNamed(resources, id),
    resources: [id],
    unmet: ({ resources }) => {
      const places = placesOf(resources, id);
      if (hasInstances && node !== undefined && places.includes(node)) return [];
      if (places.length > 0 && places.every(isAsked)) return [];
      return [
        `${namesIn({ resources }).of(id)} ${places.length === 0 ? 'is not running' : `is on ${places.join(', ')}`}`,
      ];
    },
  };
}
