/**
 * Reconstructs outages from events, for the time when the cluster ran a release without availability records. A resource
 * is up while any instance runs. Nothing is known about it before the first start among the events.
 */
import type { AvailabilityRecord, EventRow, Outage } from '@systole/api';
import { resourceIdOf } from '@systole/cib';
import { withoutOneSidedLosses } from './one-sided-losses.ts';

export const word = (field: unknown): string => (typeof field === 'string' ? field : '');

export function recordFromEvents(
  events: readonly EventRow[],
  names: readonly string[],
  until: number,
): AvailabilityRecord {
  const all = withUnreportedLosses(withoutOneSidedLosses(events)).filter(({ at }) => at < until);
  // Index the events by resource: a large cluster has many events, and few concern any one resource.
  const places = Map.groupBy(all.keys(), (place) => {
    const row = all[place] as EventRow;
    return isOfNode(row) ? nodes : resourceIdOf(word(row.fields['resource']));
  });
  const services = names.map((name) => {
    const own = [...(places.get(nodes) ?? []), ...(places.get(name) ?? [])].toSorted((a, b) => a - b);
    const concerned = own.map((place) => all[place] as EventRow);
    return outagesOf(name, concerned, until);
  });
  return { observed: [{ from: all[0]?.at ?? until, to: until }], services };
}

/** The index key for node events, which affect all resources. As a symbol, it cannot collide with a resource name. */
const nodes = Symbol('nodes');

const isOfNode = ({ event }: EventRow): boolean =>
  event === 'node.lost' || event === 'node.left' || event === 'node.fenced';

function outagesOf(name: string, events: readonly EventRow[], now: number): AvailabilityRecord['services'][number] {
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
  return { name, outages, ...(first !== undefined && { firstUp: first }) };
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
  const operation = word(fields['operation']);
  if (isOfNode(row) || event === 'resource.failed') up.delete(node);
  else if (event === 'resource.found') up.add(node);
  else if (event === 'operation.done' && Number(fields['exitCode'] ?? 1) === 0) {
    if (operation === 'start' || operation === 'promote' || operation === 'migrate_from') up.add(node);
    else if (operation === 'stop' || operation === 'migrate_to') up.delete(node);
  }
}
