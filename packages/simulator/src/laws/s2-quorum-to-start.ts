/** S2 and S3: only who holds quorum starts anything, and no node acts on a quorum that another view has by now. */
import type { WorldEvent } from '../reporting/world-event.ts';
import { type ClusterSettings, hasDevice } from '../plan/settings.ts';
import type { Law } from './law.ts';
import { type LastReport, LastReports } from './last-reports.ts';

/**
 * `freeze`, and `demote` for promotables, keep what runs in their partition running: a restart in place is their promise,
 * and S1 watches over it. Under `demote` a promotion never is. Under `ignore` a partition acts as if it had quorum.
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
    statement: 'no operation that starts or promotes begins on a node that does not hold quorum',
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
 * Who stands still says nothing, so the last that it said holds for what it may still believe. An arbiter's vote is a lease
 * that no other node can take part in: once it has run out by the sleeper's own clock it may move to the others, and the
 * sleeper's first step after the pause says so before anything else (seed 52755). That it does nothing on the old vote is
 * seen when it wakes: by then the vote of the others stands against it.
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
      // An earlier view may not know yet that it is over. Where a device alone keeps the two apart, it must by now.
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
        return `${world.nameOf(event.machine)} begins ${event.operation} of ${event.instance} in view ${number}, but view ${other.view.number} of ${world.nameOf(other.machine)} is alone quorate`;
      }
      return undefined;
    },
  };
}
