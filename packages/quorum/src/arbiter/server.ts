/**
 * The arbiter's state machine for one cluster. It collects reports and leases its vote to one view at a time.
 *
 * A grant is saved before it is sent, so a restart cannot give the vote away twice. A grant belongs to a view, not a
 * node: any member that can reach the arbiter forwards it to the others. The vote moves immediately once every member
 * of the granted view has reported another view. If some are silent, it moves with `exclusiveAfterMs` set to the rest
 * of their lease. For one lease period after the arbiter restarts, only a descendant of the granted view can get the
 * vote.
 *
 * The arbiter stores no cluster state. So before a view that depends on the vote acknowledges a change, the arbiter
 * records that only its members have the newest state. A view with none of them is denied the vote unless an operator
 * overrides that. A view's number must also exceed that of the last view granted (`voters/up-to-date-nodes.ts`).
 *
 * The arbiter does not grant a new view until every voter has reported or timed out, and a larger side has finished
 * forming its view. Otherwise the fastest side of a split would win, not the best.
 */
import { byNumber, defined, invariant, type NodeId } from '@systole/kernel';
import { type Candidate, rankedCandidates } from './choose.ts';
import type { ArbiterReport, ArbiterVerdict } from './messages.ts';
import { sumOfVotes } from '../voters/voter-set.ts';
import {
  hasMoreToRecord,
  isRecordedAlone,
  includesUpToDateNode,
  type UpToDateNodes,
  changesElsewhere,
  upToDateNodesIn,
  absentUpToDateNodes,
  upToDateNodesWith,
  numberToExceed,
  numberTooLow,
} from '../voters/up-to-date-nodes.ts';
import { sameView, type ViewName, viewKey } from '../voters/view-name.ts';

/** The last grant, kept on disk. */
export interface GrantRecord extends UpToDateNodes {
  readonly grantNumber: number;
  readonly view: ViewName;
  readonly members: readonly NodeId[];
}

type ArbiterInput = { readonly type: 'report'; readonly report: ArbiterReport } | { readonly type: 'tick' };

export type ArbiterEffect =
  /** Must be on disk before any later effect is executed. */
  | { readonly type: 'save'; readonly record: GrantRecord }
  | { readonly type: 'verdict'; readonly to: NodeId; readonly verdict: ArbiterVerdict };

export const GRANT_LEASE_MS = 3000;
/** Adds 1% for clock drift, plus 50 ms, so that the lease expires later at the arbiter than at the client. */
const leaseWithMargin = (leaseMs: number): number => Math.ceil(leaseMs * 1.01) + 50;
/** A node counts as silent after this long without a report (four report intervals). */
const SILENT_MS = 1000;
/** Maximum wait for voters that have neither reported nor timed out. */
const ACCOUNT_MS = 1500;
/** A node's last report is discarded after this long. */
const FORGET_MS = 10_000;

interface Heard {
  readonly report: ArbiterReport;
  readonly at: number;
}

interface Grant extends GrantRecord {
  /** When the lease expires on the arbiter's clock, including the margin. */
  until: number;
  /** Until when the holders of earlier grants may still rely on them. */
  readonly othersUntil: number;
}

export class ArbiterServer {
  readonly #startedAt: number;
  readonly #heard = new Map<NodeId, Heard>();
  /** When each view was first reported, which bounds the wait for other voters. */
  readonly #viewSince = new Map<string, number>();
  #grant: Grant | undefined;
  /** The grant was restored from disk, so the time remaining on its lease is unknown. */
  #restored: boolean;

  constructor(saved: GrantRecord | undefined, now: number) {
    this.#startedAt = now;
    this.#restored = saved !== undefined;
    this.#grant = saved && { ...saved, until: now + leaseWithMargin(GRANT_LEASE_MS), othersUntil: now };
  }

  step(input: ArbiterInput, now: number): readonly ArbiterEffect[] {
    this.#forget(now);
    if (input.type === 'tick') return this.#decide(now, undefined);
    const { report } = input;
    const known = this.#heard.get(report.node);
    if (known !== undefined && known.report.number >= report.number && known.report.view.number > report.view.number)
      return [];
    this.#heard.set(report.node, { report, at: now });
    const key = viewKey(report.view);
    if (!this.#viewSince.has(key)) this.#viewSince.set(key, now);
    return this.#decide(now, report);
  }

  /**
   * Whether another member reports the same active view. The view's tag covers the incarnations of all members, so the
   * sender is then the machine that the cluster accepts, even if the arbiter heard from a clone first.
   */
  isConfirmed(report: ArbiterReport | undefined, now: number): boolean {
    if (report === undefined) return false;
    return [...this.#heard.values()].some(
      ({ report: other, at }) =>
        now - at < SILENT_MS && other.node !== report.node && other.active && sameView(other.view, report.view),
    );
  }

  /** The next time at which a voter becomes silent, a wait ends or the lease expires. */
  wakeAt(now: number): number | undefined {
    if (this.#heard.size === 0) return undefined;
    const times = [...this.#heard.values()].map(({ at }) => at + SILENT_MS);
    for (const since of this.#viewSince.values()) times.push(since + ACCOUNT_MS);
    if (this.#grant !== undefined) times.push(this.#grant.until);
    const ahead = times.filter((time) => time > now);
    return ahead.length === 0 ? undefined : Math.min(...ahead);
  }

  #decide(now: number, asking: ArbiterReport | undefined): readonly ArbiterEffect[] {
    const fresh = [...this.#heard.values()].filter(({ at }) => now - at < SILENT_MS).map(({ report }) => report);
    fresh.sort((a, b) => byNumber(a.node, b.node));
    const candidates = rankedCandidates(fresh, this.#grant?.view.number ?? 0);
    const [best] = candidates.filter((candidate) => this.#includesUpToDateNode(candidate));
    if (best === undefined) return asking === undefined ? [] : [this.#refusal(asking, candidates)];
    const effects: ArbiterEffect[] = [];
    const grant = this.#grant;
    const isGranted = grant !== undefined && sameView(grant.view, best.view);
    const why = isGranted ? undefined : this.#mustWait(best, fresh, now);
    if (isGranted && asking !== undefined && sameView(asking.view, best.view)) {
      grant.until = now + leaseWithMargin(GRANT_LEASE_MS);
      effects.push(...this.#recordUpToDateNodes(grant, asking));
    } else if (!isGranted && why === undefined) {
      effects.push({ type: 'save', record: this.#give(best, fresh, now) });
      for (const reporter of best.reporters)
        if (reporter.node !== asking?.node) effects.push(this.#answer(reporter, best, undefined, now));
    }
    return asking === undefined ? effects : [...effects, this.#answer(asking, best, why, now)];
  }

  /** The answer while no view qualifies for the vote. */
  #refusal(report: ArbiterReport, candidates: readonly Candidate[]): ArbiterEffect {
    const vote = report.active ? 'deny' : 'wait';
    if (candidates.some(({ view }) => sameView(view, report.view))) {
      const newestOn = absentUpToDateNodes(this.#grant ?? {}, report);
      return this.#verdict(report, vote, changesElsewhere(newestOn), { newestOn });
    }
    const reason = report.active
      ? 'this partition has fewer than half of the votes'
      : 'the membership of this partition is still changing';
    return this.#verdict(report, vote, reason);
  }

  #verdict(
    { node, number, view }: ArbiterReport,
    vote: ArbiterVerdict['vote'],
    reason: string,
    details: Partial<ArbiterVerdict> = {},
  ): ArbiterEffect {
    const grantNumber = this.#grant?.grantNumber ?? 0;
    const verdict = { number, view, vote, leaseMs: 0, exclusiveAfterMs: 0, grantNumber, reason, ...details };
    return { type: 'verdict', to: node, verdict };
  }

  #includesUpToDateNode({ report, reporters }: Candidate): boolean {
    const goesOnWithout = reporters.some((one) => one.goesOnWithout === true);
    // The view became quorate without this vote, after the last view that was granted it.
    const isLater =
      report.view.number > (this.#grant?.view.number ?? 0) &&
      reporters.some(({ storedOn = [] }) => storedOn.length > 0);
    const lineage = Math.max(...reporters.map((one) => one.lineage));
    return isLater || includesUpToDateNode(this.#grant ?? {}, { ...report, lineage, goesOnWithout });
  }

  /** Updates the record of which nodes have the newest state, from a report by the granted view. */
  #recordUpToDateNodes(grant: Grant, report: ArbiterReport): readonly ArbiterEffect[] {
    if (!hasMoreToRecord(grant, report)) return [];
    this.#grant = { ...grant, ...upToDateNodesWith(grant, report) };
    return [{ type: 'save', record: recordOf(this.#grant) }];
  }

  #answer(report: ArbiterReport, best: Candidate, wait: string | undefined, now: number): ArbiterEffect {
    if (!sameView(report.view, best.view))
      return this.#verdict(report, 'deny', `the partition with node ${best.report.members.join(', ')} is preferred`);
    if (wait !== undefined)
      return this.#verdict(
        report,
        'wait',
        wait,
        defined({ mustExceed: numberToExceed(best.view, [this.#grant?.view], this.#grant ?? {}) }),
      );
    invariant(
      this.#grant !== undefined && sameView(this.#grant.view, report.view),
      'only the recorded holder gets the vote',
    );
    return this.#verdict(report, 'grant', 'this partition has the vote', {
      leaseMs: GRANT_LEASE_MS,
      exclusiveAfterMs: Math.max(0, this.#grant.othersUntil - now),
      isNoted: isRecordedAlone(this.#grant, report),
    });
  }

  /** Returns the reason, if any, why the vote cannot move to `best` yet. */
  #mustWait(best: Candidate, fresh: readonly ArbiterReport[], now: number): string | undefined {
    const since = this.#viewSince.get(viewKey(best.view)) ?? now;
    const { base, members } = best.report;
    const rivals = fresh.filter(({ node }) => !members.includes(node));
    const mayLose =
      sumOfVotes(
        base,
        rivals.map(({ node }) => node),
      ) > best.votes;
    const isChanging = (node: NodeId): boolean => rivals.some((one) => one.node === node && !one.active);
    const missing = base.voters.filter(
      ({ node, votes }) => votes > 0 && (!this.#isAccounted(node, fresh, now) || (mayLose && isChanging(node))),
    );
    if (missing.length > 0 && now - since < ACCOUNT_MS) {
      return `waiting for a report from node ${missing.map(({ node }) => node).join(', ')}`;
    }
    const grant = this.#grant;
    if (this.#restored && grant !== undefined && now < grant.until && best.report.lineage < grant.view.number) {
      return 'the arbiter has restarted, and an earlier lease may still be valid';
    }
    if (grant !== undefined && now < grant.until && fresh.some(({ view }) => sameView(view, grant.view)))
      return 'the partition that holds the vote is still reporting; waiting for its lease to expire';
    const mustExceed = numberToExceed(best.view, [this.#grant?.view], this.#grant ?? {});
    return mustExceed === undefined ? undefined : numberTooLow(mustExceed);
  }

  #isAccounted(node: NodeId, fresh: readonly ArbiterReport[], now: number): boolean {
    if (fresh.some((report) => report.node === node)) return true;
    const lastSign = this.#heard.get(node)?.at ?? this.#startedAt;
    return now - lastSign >= SILENT_MS;
  }

  #give(best: Candidate, fresh: readonly ArbiterReport[], now: number): GrantRecord {
    invariant(this.#includesUpToDateNode(best), 'the vote goes only to nodes that have the acknowledged changes');
    invariant(
      numberToExceed(best.view, [this.#grant?.view], this.#grant ?? {}) === undefined,
      'the views that get the vote have increasing numbers',
    );
    const before = this.#grant;
    const allSeenElsewhere =
      before === undefined ||
      before.members.every((node) =>
        fresh.some((report) => report.node === node && !sameView(report.view, before.view)),
      );
    const { members } = best.report;
    const record = {
      grantNumber: (before?.grantNumber ?? 0) + 1,
      view: best.view,
      members,
      ...upToDateNodesWith(before ?? {}, best.report),
    };
    // If the vote moves twice within one lease, a paused first holder may still rely on its lease (law S3).
    const othersUntil = Math.max(before?.othersUntil ?? now, allSeenElsewhere ? now : before.until);
    this.#grant = { ...record, until: now + leaseWithMargin(GRANT_LEASE_MS), othersUntil };
    this.#restored = false;
    return record;
  }

  #forget(now: number): void {
    for (const [node, { at }] of this.#heard) if (now - at >= FORGET_MS) this.#heard.delete(node);
    const reported = new Set([...this.#heard.values()].map(({ report }) => viewKey(report.view)));
    for (const key of this.#viewSince.keys()) if (!reported.has(key)) this.#viewSince.delete(key);
  }
}

const recordOf = ({ grantNumber, view, members, ...rest }: GrantRecord): GrantRecord => ({
  grantNumber,
  view,
  members,
  ...upToDateNodesIn(rest),
});
