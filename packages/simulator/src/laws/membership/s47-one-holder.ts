/**
 * S47: a witness's vote never makes two disjoint views quorate at the same time, even if its server misbehaves. Only the
 * nodes that access the witness are compared, because other members learn later that a lease has been released.
 */
import { nodeIdOf } from '@systole/kernel';
import type { ClusterSettings } from '../../plan/settings.ts';
import { isCopy, machineName } from '../../world/machines/machine-names.ts';
import { LastReports } from '../shared/last-reports.ts';
import type { Law } from '../shared/law.ts';

export function witnessHasOneHolder({ witness }: ClusterSettings): Law {
  const lastReports = new LastReports();
  /** The daemons that hold quorum with a vote that they took themselves. */
  const holders = new Set<number>();
  /** A node that is leaving no longer acts, and others may take its lease. */
  const leaving = new Set<number>();
  return {
    id: 'S47',
    statement: "a witness's vote never gives quorum to two disjoint partitions",
    see: (event, world) => {
      const own = witness === undefined ? undefined : lastReports.see(event, world.now);
      if (own === undefined || event.type !== 'seen' || event.seen.part !== 'messaging') return undefined;
      const { effect } = event.seen;
      if (effect.type === 'report' && effect.event === 'leaving') leaving.add(own.daemon);
      if (effect.type !== 'quorum') return undefined;
      holders.delete(own.daemon);
      const isFirst = !isCopy(own.machine) && own.members[0] === nodeIdOf(machineName(own.machine));
      const { state, decision } = effect.state;
      if (state !== 'held' || !isFirst || decision === undefined) return undefined;
      const present = decision.memory.base.voters.filter(({ node }) => own.members.includes(node));
      if (decision.votes <= present.reduce((sum, { votes }) => sum + votes, 0)) return undefined;
      holders.add(own.daemon);
      const rival = lastReports.all.find(
        ({ daemon, machine, members }) =>
          holders.has(daemon) &&
          !leaving.has(daemon) &&
          !world.isPaused(machine) &&
          !members.some((node) => own.members.includes(node)),
      );
      return rival && `${world.nameOf(own.machine)} and ${world.nameOf(rival.machine)} both hold the witness's vote`;
    },
  };
}
