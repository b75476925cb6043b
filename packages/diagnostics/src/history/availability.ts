/**
 * Calculates resource availability from the cluster's events. A resource is up while any instance of it runs, and goes
 * down when the last instance stops, fails or is on a lost node. Planned stops count as downtime too, because clients
 * see no difference. The time before the oldest event is not counted.
 */
import type { Availability, EventRow, Outage, ResourceRow } from '@systole/api';
import { resourceIdOf } from '@systole/cib';
import { withoutOneSidedLosses } from './one-sided-losses.ts';

export interface MeasureInput {
  readonly events: readonly EventRow[];
  readonly resources: readonly Pick<ResourceRow, 'id'>[];
  /** Unix time in milliseconds. */
  readonly now: number;
  readonly since?: number;
  /** The end of the period; defaults to now. */
  readonly until?: number;
}

const word = (field: unknown): string => (typeof field === 'string' ? field : '');

export function measure({ events, resources, now, since, until = Infinity }: MeasureInput): readonly Availability[] {
  const names = [...new Set(resources.map(({ id }) => resourceIdOf(id)))];
  const all = withUnreportedLosses(withoutOneSidedLosses(events)).filter(({ at }) => at < until);
  // Index the events by resource: a large cluster has many events, and few concern any one resource.
  const places = Map.groupBy(all.keys(), (place) => {
    const row = all[place] as EventRow;
    return isOfNode(row) ? nodes : resourceIdOf(word(row.fields['resource']));
  });
  return names.flatMap((name) => {
    const own = [...(places.get(nodes) ?? []), ...(places.get(name) ?? [])].toSorted((a, b) => a - b);
    const concerned = own.map((place) => all[place] as EventRow);
    const measured = measureOne(name, concerned, Math.min(now, until), since);
    // Omit resources that first started after the period ended.
    return measured.since < until ? [measured] : [];
  });
}

/** The index key for node events, which affect all resources. As a symbol, it cannot collide with a resource name. */
const nodes = Symbol('nodes');

const isOfNode = ({ event }: EventRow): boolean =>
  event === 'node.lost' || event === 'node.left' || event === 'node.fenced';

function measureOne(name: string, events: readonly EventRow[], now: number, since: number | undefined): Availability {
  const up = new Set<string>();
  let first: number | undefined;
  let downSince: number | undefined;
  let cause = '';
  const outages: Outage[] = [];
  const settle = (at: number, why: string): void => {
    if (up.size > 0) {
      first ??= at;
      if (downSince !== undefined) outages.push({ from: downSince, to: at, cause });
      downSince = undefined;
    } else if (first !== undefined && downSince === undefined) [downSince, cause] = [at, why];
  };
  for (const event of events) {
    change(up, event);
    settle(event.at - silenceOf(event), event.text);
  }
  if (downSince !== undefined) outages.push({ from: downSince, to: now, cause });
  const from = Math.max(first ?? now, since ?? 0);
  const counted = outages
    .filter(({ to }) => to > from)
    .map((outage) => ({ ...outage, from: Math.max(outage.from, from) }));
  const downMs = counted.reduce((sum, outage) => sum + outage.to - outage.from, 0);
  const total = now - from;
  const repaired = counted.filter(({ to }) => to < now);
  return {
    resource: name,
    since: from,
    percent: total <= 0 ? 100 : (100 * (total - downMs)) / total,
    downMs,
    outages: counted,
    ...(repaired.length === 0
      ? {}
      : { meanRepairMs: repaired.reduce((sum, { from: a, to }) => sum + to - a, 0) / repaired.length }),
  };
}

/**
 * How long a lost node had been silent. An outage starts at the last heartbeat, not when the other nodes agreed on the
 * loss.
 */
export const silenceOf = ({ event, fields }: EventRow): number =>
  event === 'node.lost' && typeof fields['silentMs'] === 'number' ? fields['silentMs'] : 0;

/**
 * Adds a loss event for each reboot that no other node reported, as happens when the whole cluster was down. The outage
 * starts when the node was last known to be alive.
 */
function withUnreportedLosses(events: readonly EventRow[]): readonly EventRow[] {
  const reported = events.filter(({ event }) => event === 'node.lost');
  const losses = events.flatMap((row): readonly EventRow[] => {
    const { lastAlive, hasRebooted } = row.fields;
    if (row.event !== 'daemon.started' || hasRebooted !== true || typeof lastAlive !== 'number') return [];
    // Prefer a peer's report, which is more precise: a node records its own liveness only periodically.
    if (reported.some(({ at, fields }) => fields['node'] === row.fields['node'] && at >= lastAlive && at <= row.at))
      return [];
    const text = `${word(row.fields['node'])} was lost without shutting down`;
    return [{ ...row, at: lastAlive, event: 'node.lost', text }];
  });
  return losses.length === 0 ? events : [...events, ...losses].toSorted((a, b) => a.at - b.at);
}

/** Applies an event to `up`, the set of nodes on which an instance is running. */
function change(up: Set<string>, row: EventRow): void {
  const { event, fields } = row;
  const node = word(fields['node']);
  if (isOfNode(row)) {
    up.delete(node);
    return;
  }
  const operation = word(fields['operation']);
  if (event === 'resource.failed') up.delete(node);
  else if (event === 'resource.found') up.add(node);
  else if (event === 'operation.done' && Number(fields['exitCode'] ?? 1) === 0) {
    if (operation === 'start' || operation === 'promote' || operation === 'migrate_from') up.add(node);
    else if (operation === 'stop' || operation === 'migrate_to') up.delete(node);
  }
}
