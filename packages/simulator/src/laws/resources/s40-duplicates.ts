/**
 * S40: a stateless resource runs exactly once in every partition, with or without quorum. This replaces the
 * laws that forbid a second copy, or running without quorum, which `withoutDuplicates` hides the resource from.
 */
import { type ClusterSettings, hasOutsideMachines } from '../../plan/settings.ts';
import { idsWithDuplicates, isInstanceOf, statelessIds } from '../shared/duplicates.ts';
import { LastReports, tagText } from '../shared/last-reports.ts';
import { type Law } from '../shared/law.ts';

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

export const withoutDuplicates = (settings: ClusterSettings, law: Law): Law =>
  without(idsWithDuplicates(settings), law);

export const withoutStateless = (settings: ClusterSettings, law: Law): Law => without(statelessIds(settings), law);

function without(ids: readonly string[], law: Law): Law {
  if (ids.length === 0) return law;
  return {
    ...law,
    see: (event, world) => {
      const isAboutOne = (event.type === 'service' || event.type === 'operation') && isInstanceOf(ids, event.instance);
      return isAboutOne ? undefined : law.see(event, world);
    },
  };
}

export function oncePerPartition(settings: ClusterSettings): readonly Law[] {
  const ids = statelessIds(settings);
  // A copy on a remote or guest node belongs to no partition. S73 covers hot standby clones and their addresses.
  const hasStandby = settings.resources.some(({ follows }) => follows !== undefined);
  if (ids.length === 0 || hasOutsideMachines(settings) || hasStandby) return [];
  const lastReports = new LastReports();
  let [applies, checkAt] = [true, Infinity];
  const see: Law['see'] = (event, world) => {
    lastReports.see(event, world.now);
    if (event.type === 'fault') {
      applies &&= cleanFaults.has(event.fault.kind);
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
        if (copies.length === 1) continue;
        const names = members.map((machine) => world.nameOf(machine)).join(', ');
        return `${id} has ${copies.length} copies in the partition of ${names}`;
      }
    }
    return undefined;
  };
  return [{ id: 'S40', statement: 'a resource that allows duplicates runs exactly once in every partition', see }];
}
