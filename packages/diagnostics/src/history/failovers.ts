/**
 * Extracts failovers and their phases from the timeline. A failover starts at a lost node's last heartbeat or at a
 * resource failure, and ends when the last resource has started or the cluster is idle.
 */
import type { AvailabilityRecord, Failover, FailoverPhase, Outage, ResourceRow, TimelineRow } from '@systole/api';
import { resourceIdOf } from '@systole/cib';
import { formatSpan } from '../text/time.ts';
import { measure } from './availability.ts';
import { silenceOf, word } from './logged-outages.ts';
import { withoutOneSidedLosses } from './one-sided-losses.ts';

const triggers: ReadonlySet<string> = new Set(['node.lost', 'resource.failed']);

/** An outage and the events of its failover may have been timed by different nodes. */
const skewMs = 250;

/** Returns the failovers, newest first. `now` is Unix time in milliseconds. */
export function failoversIn(
  rows: readonly TimelineRow[],
  resources: readonly Pick<ResourceRow, 'id'>[],
  now: number,
  records: readonly AvailabilityRecord[] = [],
): readonly Failover[] {
  const outages = measure({ records, events: rows, resources, now }).flatMap(({ resource, outages: own }) =>
    own.map((outage) => ({ ...outage, resource })),
  );
  return groups(withoutOneSidedLosses(rows))
    .map((events): Failover => {
      const [first] = events as readonly [TimelineRow, ...TimelineRow[]];
      const from = first.at - silenceOf(first);
      const group = events.filter((row) => !wasInFlight(row, from));
      const starts = group.filter(isStart);
      const to = (starts.at(-1) ?? group.at(-1) ?? first).at;
      const id = word(group.find(({ event }) => event === 'transition.started')?.fields['transition']);
      return {
        id: id === '' ? `${from}` : id,
        from,
        to,
        // A summary omits what must happen next, since that has already happened.
        cause: word(first.fields['summary']) || first.text,
        subjects: [resourceIdOf(word(first.fields['resource'])), word(first.fields['node'])].filter(Boolean),
        phases: phasesOf(group, from, to),
        outages: totals(
          outages.filter(
            (outage) =>
              outage.from <= to + skewMs &&
              outage.to > from &&
              (outage.from >= from - skewMs || outage.resource === first.fields['resource']),
          ),
          now,
        ),
      };
    })
    .toReversed();
}

/** A resource may go down several times during one failover, for example while the cluster tries one node after another. */
const totals = (outages: readonly (Outage & { readonly resource: string })[], now: number): Failover['outages'] =>
  [...Map.groupBy(outages, ({ resource }) => resource)].map(([resource, own]) => ({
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
 * groups can be open. An event belongs to the one that last mentioned its resource, or else to the newest.
 */
function groups(rows: readonly TimelineRow[]): readonly (readonly TimelineRow[])[] {
  const found: TimelineRow[][] = [];
  let newest: TimelineRow[] | undefined;
  const byResource = new Map<unknown, TimelineRow[]>();
  for (const row of rows) {
    const { resource } = row.fields;
    let group = byResource.get(resource) ?? newest;
    if (triggers.has(row.event) && (group === undefined || !continues(group, row))) {
      group = [];
      found.push(group);
      newest = group;
    }
    group?.push(row);
    if (group !== undefined && resource !== undefined) byResource.set(resource, group);
    if (row.event !== 'cluster.settled') continue;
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
          row.event === 'node.lost' || (row.event === 'fencing.requested' && row.fields['target'] === fields['node']),
      );
}

/** An operation that began before the failure is not part of the failover, however late it finishes. */
const wasInFlight = ({ event, at, fields }: TimelineRow, from: number): boolean =>
  event === 'operation.done' && at - Number(fields['execMs'] ?? 0) < from;

const isStart = ({ event, fields }: TimelineRow): boolean =>
  event === 'operation.done' && ['start', 'promote', 'migrate_from'].includes(word(fields['operation']));

/** Splits a failover into consecutive phases. A phase with no end event is merged into the next one. */
function phasesOf(group: readonly TimelineRow[], from: number, to: number): readonly FailoverPhase[] {
  const [first] = group;
  const lost = first?.event === 'node.lost' ? first : undefined;
  const last = (isIt: (row: TimelineRow) => boolean): number | undefined =>
    group.findLast((row) => row.at <= to && isIt(row))?.at;
  const begun = group.find(({ event }) => event === 'transition.started' || event === 'fencing.requested');
  const fenced = group.findLast(({ event, at }) => event === 'node.fenced' && at <= to);
  const ends: readonly (readonly [FailoverPhase['name'], number | undefined, string])[] = [
    ['detect', lost?.at, `from the last heartbeat until ${word(lost?.fields['node'])} was declared lost`],
    ['decide', begun?.at, 'until the first action started'],
    ['fence', fenced?.at, fenced?.text ?? ''],
    [
      'stop',
      last(({ event, fields }) => event === 'operation.done' && fields['operation'] === 'stop'),
      'stopping resources',
    ],
    ['start', last(isStart), startsText(group.filter(isStart))],
    ['settle', to, 'until the cluster was idle'],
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
