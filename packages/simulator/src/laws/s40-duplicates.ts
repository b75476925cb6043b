/**
 * S40: a resource with `allow-duplicates` runs exactly once in every partition, with or without quorum. This replaces the
 * laws that forbid a second copy or a start without quorum, which `withoutDuplicates` hides the resource from.
 */
import { type ClusterSettings, hasOutsideMachines, hasWatchdogs } from '../plan/settings.ts';
import { firstNameOf } from '../world/services/services.ts';
import { LastReports, tagText } from './last-reports.ts';
import { DEADTIME_MS, type Law } from './law.ts';

/** Time for a new view's CIB, probes, a stop and a start. No stop timeout or `dc-deadtime` fits into it. */
const SETTLE_MS = 4000;
const CHECK_INTERVAL_MS = 250;

/** The faults that leave every running daemon and agent working normally. */
const cleanFaults: ReadonlySet<string> = new Set([
  'power',
  'powerAll',
  'partition',
  'replay',
  'clockSkew',
  'clockStep',
  'dnsDown',
]);

const idsIn = ({ resources }: ClusterSettings): readonly string[] =>
  resources.filter(({ allowsDuplicates }) => allowsDuplicates === true).map(({ id }) => id);

export function withoutDuplicates(settings: ClusterSettings, law: Law): Law {
  const ids = idsIn(settings);
  if (ids.length === 0) return law;
  return {
    ...law,
    see: (event, world) => {
      const isAboutOne =
        (event.type === 'service' || event.type === 'operation') && ids.includes(firstNameOf(event.instance));
      return isAboutOne ? undefined : law.see(event, world);
    },
  };
}

/** How long a new partition may be without a copy, because of the waits that protect other resources and nodes. */
function waitMs(settings: ClusterSettings, hasQuorum: boolean, mayHaveRebooted: boolean): number {
  const { fencing, graceMs = 0, resources } = settings;
  if (!hasQuorum && hasWatchdogs(settings)) return Infinity;
  const bootMs = mayHaveRebooted ? DEADTIME_MS : 0;
  if (fencing) return Math.max(graceMs, bootMs);
  const stopsMs = resources.filter((one) => one.allowsDuplicates !== true).map(({ timeoutMs = 4000 }) => 2 * timeoutMs);
  return hasQuorum && stopsMs.length > 0 ? bootMs + stopsMs.reduce((sum, ms) => sum + ms) : 0;
}

export function oncePerPartition(settings: ClusterSettings): readonly Law[] {
  const ids = idsIn(settings);
  // A copy on a remote or guest node belongs to no partition.
  if (ids.length === 0 || hasOutsideMachines(settings)) return [];
  const lastReports = new LastReports();
  let mayHaveRebooted = false;
  let [applies, checkAt] = [true, Infinity];
  const see: Law['see'] = (event, world) => {
    lastReports.see(event, world.now);
    if (event.type === 'fault') {
      applies &&= cleanFaults.has(event.fault.kind);
      mayHaveRebooted ||= event.fault.kind === 'power' || event.fault.kind === 'powerAll';
      checkAt = world.now + SETTLE_MS;
    }
    const effect = event.type === 'seen' ? event.seen.effect : undefined;
    if (effect?.type === 'report' && effect.event === 'node.leaving') applies = false; // the final shutdown
    if (!applies || world.now < checkAt) return undefined;
    checkAt = world.now + CHECK_INTERVAL_MS;
    const { all } = lastReports;
    if (all.some(({ isActive, activeAt }) => !isActive || world.now - activeAt < SETTLE_MS)) return undefined;
    for (const partition of Map.groupBy(all, ({ view }) => view && tagText(view)).values()) {
      const members = partition.map(({ machine }) => machine);
      for (const id of ids) {
        const copies = members.filter((machine) => world.running(machine).some(({ instance }) => instance === id));
        const viewMs = world.now - Math.max(...partition.map(({ activeAt }) => activeAt));
        const hasQuorum = partition.every(({ quorum }) => quorum === 'held');
        if (
          copies.length === 1 ||
          (copies.length === 0 && viewMs < SETTLE_MS + waitMs(settings, hasQuorum, mayHaveRebooted))
        )
          continue;
        const names = members.map((machine) => world.nameOf(machine)).join(', ');
        return `${id} has ${copies.length} copies in the partition of ${names}`;
      }
    }
    return undefined;
  };
  return [{ id: 'S40', statement: 'a resource that allows duplicates runs exactly once in every partition', see }];
}
