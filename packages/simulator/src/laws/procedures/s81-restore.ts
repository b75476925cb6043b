/** S81: an old machine that boots after a restored cluster has gained quorum never joins it, and yields to it. */
import { LastReports } from '../shared/last-reports.ts';
import type { Law } from '../shared/law.ts';

/** Time for an old machine to receive a heartbeat, once the restored cluster has resources. */
const YIELD_MS = 3000;

export function oldMachinesStayOut(): Law {
  const lastReports = new LastReports();
  /** The old machines that have not booted yet. */
  let old: Set<number> | undefined;
  /** Their daemons, each with the time by which it must have yielded. */
  const deadlines = new Map<number, number>();
  let isRestored = false;
  return {
    id: 'S81',
    statement: 'a machine from before a restore stays out of the restored cluster, and yields to it',
    see: (event, world) => {
      if (event.type === 'disaster') old = new Set(event.old);
      // Another fault may keep the machines apart, and afterwards the operator reinstalls the old ones.
      if (event.type === 'fault' || event.type === 'quiet') old = undefined;
      if (old === undefined) return undefined;
      const report = lastReports.see(event, world.now);
      if (report === undefined) return undefined;
      const { daemon, machine, quorum } = report;
      isRestored ||= event.type === 'cib' && quorum === 'held' && event.cib.configuration.resources.length > 0;
      if (event.type === 'daemonStarted' && old.delete(machine)) {
        // An earlier one makes the restored nodes join the old cluster.
        if (isRestored) deadlines.set(daemon, world.now + YIELD_MS);
        else old = undefined;
      }
      const deadline = deadlines.get(daemon);
      if (deadline === undefined) return undefined;
      if (quorum === 'held') return `${world.nameOf(machine)} is from before the restore, but has quorum`;
      return world.now > deadline && report.members.length > 1
        ? `${world.nameOf(machine)} is from before the restore, but still shares a view with other nodes`
        : undefined;
    },
  };
}
