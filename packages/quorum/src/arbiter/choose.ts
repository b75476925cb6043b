/**
 * Ranks the views that compete for the arbiter's vote. A pure function of the members' reports.
 *
 * `ffsplit` (fifty-fifty split) votes only for a view that already has half of the votes, so a cluster with a majority
 * works without the arbiter. `lastManStanding` votes for any partition, so one node and the arbiter are enough.
 */
import { byCodeUnit, byNumber, inTurn } from '@systole/kernel';
import { compareVoterSets, nodeVotes, sumOfVotes } from '../voters/voter-set.ts';
import { tieNode } from '../voters/options.ts';
import type { ArbiterReport } from './messages.ts';
import { type ViewName, viewKey } from '../voters/view-name.ts';

/** A view, as described by the members that report it. */
export interface Candidate {
  readonly view: ViewName;
  readonly reporters: readonly ArbiterReport[];
  /** The report with the newest voter set. All reporters agree on the other fields that are compared. */
  readonly report: ArbiterReport;
  /** Votes of the members that do not report another view. */
  readonly votes: number;
  /** Total votes of the view's voter set, excluding the device. */
  readonly of: number;
}

/** Returns the eligible views, best first. `granted` is the number of the last view that was granted the vote. */
export function rankedCandidates(reports: readonly ArbiterReport[], granted: number): readonly Candidate[] {
  return candidates(reports).filter(isEligible).toSorted(bestFirst(granted));
}

function candidates(reports: readonly ArbiterReport[]): readonly Candidate[] {
  const byView = Map.groupBy(reports, ({ view }) => viewKey(view));
  const elsewhere = new Map(reports.map((report) => [report.node, viewKey(report.view)]));
  const found: Candidate[] = [];
  for (const [key, reporters] of byView) {
    const [report] = reporters.toSorted((a, b) => compareVoterSets(b.base, a.base));
    if (report === undefined || !reporters.every((other) => agree(report, other))) continue;
    const here = report.members.filter((node) => (elsewhere.get(node) ?? key) === key);
    const votes = sumOfVotes(report.base, here);
    const of = nodeVotes(report.base);
    found.push({ view: report.view, reporters, report, votes, of });
  }
  return found;
}

/** Members report a change of the voter set one after another. Their view must not lose the vote in between. */
const agree = (newest: ArbiterReport, other: ArbiterReport): boolean =>
  newest.active &&
  other.active &&
  newest.base.generation === other.base.generation &&
  newest.base.revision - other.base.revision <= 1 &&
  newest.members.join() === other.members.join();

const isEligible = ({ votes, of, report }: Candidate): boolean =>
  votes > 0 && (report.algorithm === 'lastManStanding' || 2 * votes >= of);

function bestFirst(granted: number): (a: Candidate, b: Candidate) => number {
  const more =
    (value: (candidate: Candidate) => number) =>
    (a: Candidate, b: Candidate): number =>
      byNumber(value(b), value(a));
  return inTurn<Candidate>(
    (a, b) => compareVoterSets(b.report.base, a.report.base),
    more(({ votes, of }) => Number(2 * votes > of)),
    more(score),
    more(({ reporters, report }) => (report.algorithm === 'ffsplit' ? reporters.length : report.members.length)),
    more(({ report }) => Number(report.keepsLineage && granted > 0 && report.lineage >= granted)),
    (a, b) => (hasTieNode(a, b) ? -1 : hasTieNode(b, a) ? 1 : 0),
    (a, b) => byCodeUnit(viewKey(a.view), viewKey(b.view)),
  );
}

const score = ({ reporters }: Candidate): number =>
  reporters.reduce((sum, { heuristics }) => sum + 1 + (heuristics === 'pass' ? 1 : heuristics === 'fail' ? -1 : 0), 0);

/** Whether `a` wins the tie: it contains the first listed (or lowest, or highest) node of the two views combined. */
function hasTieNode(a: Candidate, b: Candidate): boolean {
  const mine = a.report.members;
  const all = [...mine, ...b.report.members].toSorted(byNumber);
  const node = tieNode(a.report.tieBreaker, all);
  return node !== undefined && mine.includes(node);
}
