/**
 * S36: no two disjoint partitions both hold quorum, unless both know that they are
 * in two-node mode. Unlike S3, this does not wait for either to start a resource.
 */
import { isCopy } from '../../world/machines/machine-names.ts';
import type { Law } from '../shared/law.ts';
import { type LastReport, LastReports } from '../shared/last-reports.ts';

/** The previous holder may keep quorum until its lease expires. The arbiter's lease is 3 s. */
const OVERLAP_MAX_MS = 3100;

export function quorumSurvivesChanges(): Law {
  const lastReports = new LastReports();
  let since: number | undefined;
  return {
    id: 'S36',
    statement: 'two disjoint partitions never both keep quorum',
    see: (event, world) => {
      lastReports.see(event, world.now);
      const isChange = event.type === 'seen' && event.seen.effect.type === 'quorum';
      if (!isChange && since === undefined) return undefined;
      // A paused node cannot report that it has lost quorum.
      const holders = lastReports.all.filter(
        ({ quorum, machine }) => quorum === 'held' && !isCopy(machine) && !world.isPaused(machine),
      );
      const rivalOf = (one: LastReport): LastReport | undefined =>
        holders.find((other) => !other.members.some((node) => one.members.includes(node)));
      const exclusive = holders.find((one) => one.exclusiveAt !== undefined && rivalOf(one) !== undefined);
      const rival = exclusive && rivalOf(exclusive);
      const overlapMs = world.now - (since ?? world.now);
      since = rival === undefined ? undefined : (since ?? world.now);
      if (exclusive === undefined || rival === undefined || overlapMs <= OVERLAP_MAX_MS) return undefined;
      return `${world.nameOf(exclusive.machine)} and ${world.nameOf(rival.machine)} have both held quorum for ${overlapMs} ms in disjoint views`;
    },
  };
}
