/**
 * S2 and S3: only a node with quorum starts resources, and no node acts on a quorum that has since passed to another
 * view.
 */
import type { WorldEvent } from '../../reporting/world-event.ts';
import { type ClusterSettings, hasDevice } from '../../plan/settings.ts';
import type { Law } from '../shared/law.ts';
import { type LastReport, LastReports } from '../shared/last-reports.ts';

/**
 * Whether the policy allows this operation without quorum. `freeze`, and `demote` for promotable clones, keep a
 * partition's resources running, which includes restarting them in place; S1 checks that this is safe. `demote` never
 * allows a promotion. With `ignore`, a partition acts as if it had quorum.
 */
function isRestartInPlace(
  { operation }: Extract<WorldEvent, { type: 'operation' }>,
  { quorum }: LastReport,
  { noQuorumPolicy }: ClusterSettings,
): boolean {
  if (quorum !== 'lost') return false;
  return ['freeze', 'ignore'].includes(noQuorumPolicy) || (noQuorumPolicy === 'demote' && operation === 'start');
}

export function quorumToStart(): Law {
  const lastReports = new LastReports();
  return {
    id: 'S2',
    statement: 'no start or promotion begins on a node without quorum',
    see: (event, world) => {
      const lastReport = lastReports.see(event, world.now);
      if (event.type !== 'operation' || (event.operation !== 'start' && event.operation !== 'promote'))
        return undefined;
      if (lastReport === undefined || lastReport.quorum === 'held') return undefined;
      if (isRestartInPlace(event, lastReport, world.settings)) return undefined;
      return `${world.nameOf(event.machine)} begins ${event.operation} of ${event.instance} while its quorum is ${lastReport.quorum}`;
    },
  };
}

/**
 * A paused node reports nothing, so its last report stands for what it may still believe. A quorum device's vote is a
 * lease: once it has expired by the paused node's own clock, it may pass to the others, and the node reports the loss
 * in its first step after the pause. Any action on the old vote is caught when the node resumes, because the other view
 * then holds the vote.
 */
export function oneQuorum(settings: ClusterSettings): Law {
  const lastReports = new LastReports(hasDevice(settings));
  return {
    id: 'S3',
    statement: 'once a view is the only one that may hold quorum, nothing is started in another',
    see: (event, world) => {
      const lastReport = lastReports.see(event, world.now);
      if (event.type !== 'operation' || (event.operation !== 'start' && event.operation !== 'promote'))
        return undefined;
      if (lastReport?.view === undefined || isRestartInPlace(event, lastReport, world.settings)) return undefined;
      const { number, hash } = lastReport.view;
      const { members, exclusiveAt = Infinity } = lastReport;
      // An earlier view may not know yet that it has ended. If only the device separates the two views, it must know by
      // now.
      const mustHaveEnded = (other: LastReport): boolean =>
        hasDevice(settings) && exclusiveAt <= world.now && !other.members.some((node) => members.includes(node));
      for (const other of lastReports.all) {
        if (other.view === undefined || other.quorum !== 'held' || other.exclusiveAt === undefined) continue;
        if (
          other.exclusiveAt > world.now ||
          (other.view.number === number && other.view.hash === hash) ||
          (other.view.number < number && !mustHaveEnded(other)) ||
          world.hasSleptThroughItsVote(other.machine)
        )
          continue;
        return `${world.nameOf(event.machine)} begins ${event.operation} of ${event.instance} in view ${number}, but view ${other.view.number} of ${world.nameOf(other.machine)} has exclusive quorum`;
      }
      return undefined;
    },
  };
}
