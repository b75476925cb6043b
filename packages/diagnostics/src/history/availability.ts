/**
 * Calculates availability from the members' records. Each moment is judged by one member: the one that kept quorum for
 * the longest time afterwards. So the view of a node that was about to be fenced or isolated never counts against that
 * of the survivors. Planned stops are downtime too, because clients see no difference.
 */
import type {
  Availability,
  AvailabilityRecord,
  EventRow,
  Outage,
  Period,
  RecordedOutage,
  StatusReport,
} from '@systole/api';
import { outageCount } from '@systole/api/availability';
import { resourceIdOf } from '@systole/cib';
import { servicesOf } from '@systole/pe/services';
import { recordFromEvents } from './logged-outages.ts';
import { entryOfService, serviceOfEntry } from './observed-services.ts';

export interface MeasureInput {
  readonly records?: readonly AvailabilityRecord[];
  /** Used only for the time before the first record. */
  readonly events: readonly EventRow[];
  readonly resources: readonly { readonly id: string }[];
  /** Unix time in milliseconds. */
  readonly now: number;
  readonly since?: number;
  /** The end of the period; defaults to now. */
  readonly until?: number;
}

/** A service, as the history needs to know it. */
export interface MeasuredService {
  readonly name: string;
  /** The IDs of all its resources, which events may mention. */
  readonly resources: readonly string[];
  /** The primitives without which it is down. */
  readonly parts: readonly string[];
  readonly isDown: boolean;
  readonly removedAt?: number;
}

/** A stopped fence device is no outage. Neither is a part that is not meant to run, while the rest of its service is. */
export function measuredServices(report: StatusReport): readonly MeasuredService[] {
  const primitives = servicesOf(report);
  return (report.services ?? []).flatMap(({ name, resources, state }) => {
    const all = resources.flatMap((id) => primitives.get(id) ?? []).filter(({ isFenceDevice }) => !isFenceDevice);
    const wanted = all.filter((one) => one.state !== 'unwanted');
    const parts = (state === 'stopped' || wanted.length === 0 ? all : wanted).map((one) => one.name);
    const isDown = state === 'down' || (state === 'unknown' && !report.quorate);
    return parts.length === 0 ? [] : { name, resources, parts, isDown };
  });
}

/** The services of today, and then those that only the records still know. Each has all the parts that it has ever had. */
export function recordedServices(
  current: readonly MeasuredService[],
  records: readonly AvailabilityRecord[],
): readonly MeasuredService[] {
  const entries = Map.groupBy(
    records.flatMap(({ services }) => services),
    ({ name }) => serviceOfEntry(name),
  );
  const partsOf = (name: string): readonly string[] => entries.get(name)?.flatMap(({ parts = [] }) => parts) ?? [];
  const names = new Set(current.map(({ name }) => name));
  const removed = [...entries].flatMap(([name, own]): readonly MeasuredService[] => {
    // A member that was down at the time has noticed the removal later.
    const removedAt = Math.min(...own.map(({ deletedAt = Infinity }) => deletedAt));
    if (name === undefined || names.has(name) || removedAt === Infinity) return [];
    return [{ name, resources: partsOf(name), parts: [], isDown: false, removedAt }];
  });
  return [...current, ...removed].map((one) => ({
    ...one,
    resources: [...new Set([...one.resources, ...partsOf(one.name)])],
  }));
}

/** A record that has no entries for whole services, as those of earlier releases, gets them from the entries of their parts. */
export function withServiceEntries(
  record: AvailabilityRecord,
  services: readonly Pick<MeasuredService, 'name' | 'parts'>[],
): AvailabilityRecord {
  if (record.services.some(({ parts }) => parts !== undefined)) return record;
  const entries = new Map(record.services.map((one) => [one.name, one]));
  const wholes = services.flatMap(({ name, parts }) => {
    const own = parts.flatMap((id) => entries.get(id) ?? []);
    if (own.length === 0) return [];
    const firstUp = Math.min(...own.map((one) => one.firstUp ?? Infinity));
    const all = own
      .flatMap((one) => one.outages.filter(({ from }) => from >= (one.firstUp ?? 0)))
      .map((one) => ({ ...one, to: one.to ?? Infinity }));
    const outages = joined(all.toSorted((a, b) => a.from - b.from)).map(({ to, ...rest }): RecordedOutage =>
      to === Infinity ? rest : { ...rest, to },
    );
    return { name: entryOfService(name), parts, outages, ...(firstUp < Infinity && { firstUp }) };
  });
  return { ...record, services: [...record.services, ...wholes] };
}

/** Includes the services that have been removed, if they existed during the period. */
export function measureServices(
  current: readonly MeasuredService[],
  { records = [], events, ...period }: Omit<MeasureInput, 'resources'>,
): readonly Availability[] {
  const ids = current.flatMap(({ parts }) => parts);
  const all = [...records, recordBefore(records, events, ids, period.now)];
  const segments = segmentsOf(
    all.map((record) => withServiceEntries(record, current)),
    period.now,
  );
  return recordedServices(current, records).flatMap(({ name, removedAt }) => {
    const until = Math.min(period.until ?? Infinity, removedAt ?? Infinity);
    const row = measureEntry(entryOfService(name), segments, { ...period, until });
    if (row === undefined || (removedAt !== undefined && row.since >= until)) return [];
    return { ...row, resource: name, ...(removedAt !== undefined && { removedAt }) };
  });
}

/** The periods since the first record in which no member had quorum, oldest first. */
export const periodsWithoutQuorum = (records: readonly AvailabilityRecord[], now: number): readonly Period[] =>
  segmentsOf(records, now).filter(({ services }, index) => index > 0 && services === undefined);

/** A period, and the services in the record that covers it, if any does. */
interface Segment extends Period {
  readonly services?: ReadonlyMap<string, AvailabilityRecord['services'][number]>;
}

export function measure({ records = [], events, resources, ...period }: MeasureInput): readonly Availability[] {
  const names = [...new Set(resources.map(({ id }) => resourceIdOf(id)))];
  const segments = segmentsOf([...records, recordBefore(records, events, names, period.now)], period.now);
  return names.flatMap((name) => measureEntry(name, segments, period) ?? []);
}

/** What the events say about the time before the first record. */
const recordBefore = (
  records: readonly AvailabilityRecord[],
  events: readonly EventRow[],
  names: readonly string[],
  now: number,
): AvailabilityRecord =>
  recordFromEvents(events, names, Math.min(now, ...records.flatMap(({ observed }) => observed[0]?.from ?? [])));

/** Undefined if it first started after the period ended. */
function measureEntry(
  name: string,
  segments: readonly Segment[],
  { now, since = 0, until = Infinity }: Pick<MeasureInput, 'now' | 'since' | 'until'>,
): Availability | undefined {
  // Members see the first start at slightly different times, so only the one that judges that moment counts.
  const [firstUp = now] = segments.flatMap(({ from, to, services }) => {
    const at = services?.get(name)?.firstUp ?? Infinity;
    return at < to ? Math.max(at, from) : [];
  });
  if (firstUp >= until) return undefined;
  const row = measureOne(name, segments, { from: Math.max(firstUp, since), to: Math.min(now, until) });
  // A service that has never run has missed nothing, unless it is meant to run.
  const isUnused = firstUp === now && segments.at(-1)?.services?.get(name)?.outages.length === 0;
  return isUnused ? { ...row, percent: 100 } : row;
}

/** Divides all time up to `now` into consecutive segments, oldest first. */
function segmentsOf(records: readonly AvailabilityRecord[], now: number): readonly Segment[] {
  const candidates = records
    .flatMap((record) => {
      const services = new Map(record.services.map((service) => [service.name, service]));
      return record.observed.map(({ from, to = now }) => ({ from, to: Math.min(to, now), services }));
    })
    .toSorted((a, b) => b.to - a.to || a.from - b.from);
  const segments: Segment[] = [];
  let covered = now;
  for (const { from, to, services } of candidates) {
    if (from >= Math.min(to, covered)) continue;
    if (to < covered) segments.push({ from: to, to: covered });
    segments.push({ from, to: Math.min(to, covered), services });
    covered = from;
  }
  return [{ from: 0, to: covered }, ...segments.toReversed()];
}

function measureOne(name: string, segments: readonly Segment[], period: Period): Availability {
  const outagesIn = (segment: Segment): readonly Outage[] =>
    within(segment, segment.services?.get(name)?.outages.map((one) => ({ ...one, to: one.to ?? Infinity })) ?? []);
  const found: Outage[] = [];
  const unobserved: Period[] = [];
  for (const [index, segment] of segments.entries()) {
    const next = segments[index + 1];
    unobserved.push(...within(segment, segment.services?.get(name)?.absences ?? []));
    if (segment.services !== undefined) found.push(...outagesIn(segment));
    // A service that had to be started when the cluster came back was not running without it.
    else if (index > 0 && next !== undefined && outagesIn(next)[0]?.from === next.from)
      found.push({ ...segment, cause: 'the cluster was down or had no quorum', isEstimated: true });
    else unobserved.push(segment);
  }
  return figuresOf(name, period, within(period, joined(found)), within(period, unobserved));
}

function figuresOf(name: string, period: Period, outages: readonly Outage[], gaps: readonly Period[]): Availability {
  const [downMs, measuredMs] = [lengthOf(outages), Math.max(0, period.to - period.from - lengthOf(gaps))];
  const repaired = outages.filter(({ to }) => to < period.to);
  return {
    resource: name,
    since: period.from,
    percent: measuredMs === 0 ? 0 : (100 * (measuredMs - downMs)) / measuredMs,
    downMs,
    measuredMs,
    outages,
    ...(gaps.length > 0 && { gaps }),
    ...(repaired.length > 0 && { meanRepairMs: lengthOf(repaired) / outageCount(repaired) }),
  };
}

const lengthOf = (periods: readonly Period[]): number => periods.reduce((sum, { from, to }) => sum + to - from, 0);

const within = <Item extends Period>({ from, to }: Period, items: readonly Item[]): readonly Item[] =>
  items
    .map((item) => ({ ...item, from: Math.max(item.from, from), to: Math.min(item.to, to) }))
    .filter((item) => item.from < item.to);

/** Joins the parts of an outage that spans several segments or resources. They are sorted by their start. */
function joined(parts: readonly Outage[]): readonly Outage[] {
  const outages: Outage[] = [];
  for (const part of parts) {
    const last = outages.at(-1);
    if (last === undefined || part.from > last.to) outages.push(part);
    else
      outages[outages.length - 1] = {
        ...last,
        ...(part.isEstimated && { isEstimated: true }),
        to: Math.max(last.to, part.to),
      };
  }
  return outages;
}
