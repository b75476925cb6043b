/** S80: a join never costs quorum. Checked until a fault occurs that can take away a vote without removing a member. */
import type { FaultKind } from '../../plan/fault.ts';
import { LastReports } from '../shared/last-reports.ts';
import type { Law } from '../shared/law.ts';

const keepVotes: ReadonlySet<FaultKind> = new Set([
  'power',
  'powerAll',
  'crash',
  'leave',
  'upgrade',
  'diskLoss',
  'rot',
  'fence',
  'agent',
  'serviceDies',
]);

export function joinKeepsQuorum(): Law {
  const lastReports = new LastReports();
  /** The members with which each daemon has quorum. The entry is removed when any daemon ends. */
  const quorate = new Map<number, readonly number[]>();
  let applies = true;
  return {
    id: 'S80',
    statement: 'members that have quorum keep it when a node joins',
    see: (event, world) => {
      if (event.type === 'fault') applies &&= keepVotes.has(event.fault.kind);
      if (!applies) return undefined;
      const report = lastReports.see(event, world.now);
      if (event.type === 'daemonEnded') quorate.clear();
      if (report === undefined || event.type !== 'seen' || event.seen.effect.type !== 'quorum') return undefined;
      const { daemon, machine, members, quorum } = report;
      if (quorum === 'held') quorate.set(daemon, members);
      const before = quorate.get(daemon);
      if (quorum !== 'lost' || before === undefined) return undefined;
      quorate.delete(daemon);
      const isJoin = members.length > before.length && before.every((node) => members.includes(node));
      return isJoin ? `${world.nameOf(machine)} loses quorum because a node has joined` : undefined;
    },
  };
}
