/**
 * Extracts incidents and their phases from the timeline. One starts at a lost node's last heartbeat, at a resource failure or at
 * the loss of quorum, and ends when its services are available again. Each outage belongs to one incident, however many retries it takes.
 */
import type { AvailabilityRecord, Failover, FailoverPhase, Outage, TimelineRow } from '@systole/api';
import { resourceIdOf } from '@systole/cib';
import { listed } from '@systole/kernel';
import { toleratedInterruptionMs } from '@systole/pe/services';
import { formatSpan } from '../text/time.ts';
import { type MeasuredService, measureServices, periodsWithoutQuorum, recordedServices } from './availability.ts';
import { silenceOf, word } from './logged-outages.ts';
import { withoutOneSidedLosses } from './one-sided-losses.ts';

/** The bounds of a period in which no member had quorum. No node can log them, so they come from the availability records. */
const [clusterDown, clusterUp] = ['cluster.down', 'cluster.up'];

const triggers: ReadonlySet<string> = new Set(['node.lost', 'resource.failed', clusterDown]);

/** An outage and the events of its failover may have been timed by different nodes. */
const skewMs = 250;

type ServiceOutage = Outage & { readonly service: MeasuredService };

/** Returns the incidents, newest first. `now` is Unix time in milliseconds. */
export function failoversIn(
  rows: readonly TimelineRow[],
  current: readonly MeasuredService[],
  now: number,
  records: readonly AvailabilityRecord[] = [],
): readonly Failover[] {
  const services = recordedServices(current, records);
  const measured = new Map(measureServices(current, { records, events: rows, now }).map((row) => [row.resource, row]));
  const outages = services.flatMap(
    (service) => measured.get(service.name)?.outages.map((outage) => ({ ...outage, service })) ?? [],
  );
  const bounds = periodsWithoutQuorum(records, now).flatMap(({ from, to }) => [
    boundAt(from, clusterDown),
    boundAt(to, clusterUp),
  ]);
  const all = [...withoutOneSidedLosses(rows), ...bounds].toSorted((a, b) => a.at - b.at);
  const recoveries = withOutages(groups(all), outages, now);
  const explained = new Set(recoveries.flatMap(({ own }) => own));
  const failovers = recoveries.flatMap(({ events, own }): readonly Failover[] => {
    const span = spanOf(events, now, Math.max(...own.map((one) => one.to)));
    const { from } = span;
    // The records end with quorum, so only the status knows what is down since.
    const lacksQuorum = events.some(({ event, at }) => event === clusterUp && at >= now);
    const unrecorded = services
      .filter(({ isDown }) => isDown && lacksQuorum)
      .map((service) => {
        const recorded = own.findLast((one) => one.service === service);
        return { service, cause: '', from: recorded?.to ?? from, to: now };
      });
    // A cluster that was stopped or restarted without an outage has had no incident.
    const hasFailure = events.some(({ event }) => event !== clusterDown && triggers.has(event));
    if (!hasFailure && !lacksQuorum && own.length === 0) return [];
    const isEstimated = own.some((one) => one.isEstimated);
    return [{ ...span, ...(isEstimated && { isEstimated }), outages: totals([...own, ...unrecorded], now) }];
  });
  // No event begins these. The other outages without a failure were requested, as by a stop or an ordinary move.
  const isIncident = ({ from, to, isUnreachable, isUnplanned, count, service }: ServiceOutage): boolean =>
    isUnreachable === true ||
    (isUnplanned === true && count === undefined && to - from >= toleratedInterruptionMs) ||
    (to >= now && service.isDown);
  const others = outages
    .filter((one) => !explained.has(one) && isIncident(one))
    .map((one): Failover => {
      const { from, to, cause, service } = one;
      return { id: `${from}`, from, to, cause, subjects: [service.name], phases: [], outages: totals([one], now) };
    });
  return [...failovers, ...others].toSorted((a, b) => a.from - b.from).toReversed();
}

interface Recovery {
  events: readonly TimelineRow[];
  own: readonly ServiceOutage[];
}

/** Gives each outage to the group of events that began it. Later failures of a service that is still down join that group. */
function withOutages(
  found: readonly (readonly TimelineRow[])[],
  outages: readonly ServiceOutage[],
  now: number,
): readonly Recovery[] {
  const spans = found.map((events) => {
    const recovery: Recovery = { events, own: [] };
    return { ...spanOf(events, now), failed: resourceIdOf(word(events[0]?.fields['resource'])), recovery };
  });
  for (const outage of outages) {
    const overlapping = spans.filter(({ from, to }) => outage.from <= to + skewMs && outage.to > from);
    const ofService = overlapping.filter(({ failed }) => outage.service.resources.includes(failed));
    const atStart = overlapping.filter(({ from }) => outage.from >= from - skewMs);
    const first = atStart.findLast((one) => one.failed === '' || ofService.includes(one)) ?? ofService[0];
    const { recovery } = first ?? atStart.at(-1) ?? {};
    if (recovery === undefined) continue;
    recovery.own = [...recovery.own, outage];
    const retries = new Set(ofService.filter(({ from }) => from > outage.from).map((one) => one.recovery));
    retries.delete(recovery);
    for (const { events, own } of retries) {
      recovery.events = [...recovery.events, ...events].toSorted((a, b) => a.at - b.at);
      recovery.own = [...recovery.own, ...own];
    }
    for (const span of spans) if (retries.has(span.recovery)) span.recovery = recovery;
  }
  return [...new Set(spans.map(({ recovery }) => recovery))];
}

const boundAt = (at: number, event: string): TimelineRow => ({
  number: 0,
  at,
  level: 'warn',
  subsystem: 'quorum',
  event,
  text: '',
  fields: {},
  tellers: [],
});

/** `availableAt` is when the last of its outages has ended. */
function spanOf(events: readonly TimelineRow[], now: number, availableAt = 0): Omit<Failover, 'outages'> {
  const [first] = events as readonly [TimelineRow, ...TimelineRow[]];
  const losses = events.filter(({ event, at }) => event === 'node.lost' && at - first.at <= commonCauseMs);
  const from = Math.min(first.at, ...losses.map((row) => row.at - silenceOf(row)));
  const group = events.filter((row) => !wasInFlight(row, from));
  const up = group.findLast(({ event }) => event === clusterUp);
  const recoveredAt = Math.max((group.findLast(isStart) ?? group.at(-1) ?? first).at, up?.at ?? 0);
  const to = Math.min(now, availableAt > recoveredAt + skewMs ? availableAt : recoveredAt);
  const id = word(group.find(({ event }) => event === 'transition.started')?.fields['transition']);
  const isEstimated = first.event === clusterDown && losses.length === 0;
  const nodes = nodesIn(group.filter(({ event }) => event === (isEstimated ? 'daemon.started' : 'node.lost')));
  return {
    id: id === '' ? `${from}` : id,
    from,
    to,
    cause: causeOf(group, nodes, isEstimated),
    ...(isEstimated && { isEstimated }),
    subjects: [...new Set([resourceIdOf(word(first.fields['resource'])), ...nodesIn([first]), ...nodes])].filter(
      Boolean,
    ),
    phases: phasesOf(group, first.event === 'resource.failed' ? undefined : losses[0], from, to),
  };
}

const nodesIn = (rows: readonly TimelineRow[]): readonly string[] =>
  [...new Set(rows.map(({ fields }) => word(fields['node'])))].filter(Boolean).toSorted();

/** `nodes` were lost or, if no member saw the incident begin, have restarted. */
function causeOf(group: readonly TimelineRow[], nodes: readonly string[], isEstimated: boolean): string {
  if (isEstimated)
    return `the cluster had no quorum${nodes.length === 0 ? '' : `, and ${listed(nodes)} ${nodes.length === 1 ? 'was' : 'were'} down`}`;
  const first = group.find(({ event }) => event !== clusterDown && triggers.has(event));
  // A summary omits what must happen next, since that has already happened.
  const failure =
    first?.event === 'node.lost' && nodes.length > 1
      ? `${listed(nodes)} are lost`
      : word(first?.fields['summary']) || (first?.text ?? '');
  return group.some(({ event }) => event === clusterDown) ? `${failure}, and the cluster lost quorum` : failure;
}

/** A service may go down several times during one failover, for example while the cluster tries one node after another. */
const totals = (outages: readonly ServiceOutage[], now: number): Failover['outages'] =>
  [...Map.groupBy(outages, ({ service }) => service.name)].map(([resource, own]) => ({
    resource,
    ms: own.reduce((sum, { from, to }) => sum + to - from, 0),
    ...(own.some(({ to }) => to >= now) ? { isOngoing: true } : {}),
  }));

/** Failures that are this close together probably have the same cause. */
const commonCauseMs = 5000;
/** A resource or node that fails this soon after its last event has not recovered from the earlier failure. */
const relapseMs = 60_000;

/**
 * Groups the events from each triggering failure until the cluster is idle. Retries may keep it busy for long, so several
 * groups can be open. An event belongs to the one that last mentioned its resource, or else to the newest. Without
 * quorum the cluster is idle too, but has not recovered.
 */
function groups(rows: readonly TimelineRow[]): readonly (readonly TimelineRow[])[] {
  const found: TimelineRow[][] = [];
  let newest: TimelineRow[] | undefined;
  const byResource = new Map<unknown, TimelineRow[]>();
  let isDown = false;
  for (const row of rows) {
    const { resource } = row.fields;
    let group = byResource.get(resource) ?? newest;
    if (triggers.has(row.event) && (group === undefined || !(isDown || continues(group, row)))) {
      group = [];
      found.push(group);
      newest = group;
    }
    group?.push(row);
    if (group !== undefined && resource !== undefined) byResource.set(resource, group);
    if (row.event === clusterDown || row.event === clusterUp) isDown = row.event === clusterDown;
    if (row.event !== 'cluster.settled' || isDown) continue;
    newest = undefined;
    byResource.clear();
  }
  return found;
}

/** Whether a further failure is part of a failover. Only monitors and lost nodes reveal new failures. */
function continues(group: readonly TimelineRow[], { event, at, fields }: TimelineRow): boolean {
  if (event === 'resource.failed' && fields['operation'] !== 'monitor') return true;
  if (at - (group[0]?.at ?? at) <= commonCauseMs) return true;
  const recent = group.slice(group.findLastIndex((row) => at - row.at > relapseMs) + 1);
  return event === 'resource.failed'
    ? recent.some((row) => row.fields['resource'] === fields['resource'])
    : recent.some(
        (row) =>
          row.event === 'node.lost' ||
          row.event === clusterUp ||
          (row.event === 'fencing.requested' && row.fields['target'] === fields['node']),
      );
}

/** An operation that began before the failure is not part of the failover, however late it finishes. */
const wasInFlight = ({ event, at, fields }: TimelineRow, from: number): boolean =>
  event === 'operation.done' && at - Number(fields['execMs'] ?? 0) < from;

const isStart = ({ event, fields }: TimelineRow): boolean =>
  event === 'operation.done' && ['start', 'promote', 'migrate_from'].includes(word(fields['operation']));

/** Splits a failover into consecutive phases. A phase with no end event is merged into the next one. */
function phasesOf(
  group: readonly TimelineRow[],
  lost: TimelineRow | undefined,
  from: number,
  to: number,
): readonly FailoverPhase[] {
  const last = (isIt: (row: TimelineRow) => boolean): number | undefined =>
    group.findLast((row) => row.at <= to && isIt(row))?.at;
  const begun = group.find(({ event }) => event === 'transition.started' || event === 'fencing.requested');
  const fenced = group.findLast(({ event, at }) => event === 'node.fenced' && at <= to);
  const ends: readonly (readonly [FailoverPhase['name'], number | undefined, string])[] = [
    ['detect', lost?.at, `from the last heartbeat until ${word(lost?.fields['node'])} was declared lost`],
    ['quorum', last(({ event }) => event === clusterUp), 'until enough nodes were online for quorum'],
    ['decide', begun?.at, 'until the first action started'],
    ['fence', fenced?.at, fenced?.text ?? ''],
    [
      'stop',
      last(({ event, fields }) => event === 'operation.done' && fields['operation'] === 'stop'),
      'stopping resources',
    ],
    ['start', last(isStart), startsText(group.filter(isStart))],
    ['settle', to, 'until the cluster was idle and its services were available'],
  ];
  const phases: FailoverPhase[] = [];
  let before = from;
  for (const [name, end, text] of ends) {
    if (end === undefined || end <= before || end > to) continue;
    phases.push({ name, ms: end - before, text });
    before = end;
  }
  return phases;
}

const startsNamedMax = 5;

/** Lists the starts with their durations: `address 0.1s, www 1.4s`. */
const startsText = (starts: readonly TimelineRow[]): string =>
  (starts.length > startsNamedMax ? `${starts.length} starts, ending with: ` : '') +
  starts
    .slice(-startsNamedMax)
    .map(({ fields }) => {
      const { execMs } = fields;
      return `${word(fields['resource'])}${typeof execMs === 'number' ? ` ${formatSpan(execMs)}` : ''}`;
    })
    .join(', ');
