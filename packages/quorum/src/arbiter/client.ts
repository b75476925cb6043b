/**
 * The arbiter client on each member. It sends a report every 250 ms and on every change, and combines the replies into
 * one verdict.
 *
 * With several arbiters, a majority must grant the vote. A lease is measured from when the report was *sent*, so it
 * always expires here before it expires at the arbiter, however long the reply took.
 */
import { byNumber, type NodeId } from '@systole/kernel';
import type { DeviceVerdict, ReportedView } from '../voters/device.ts';
import type { DeviceOptions } from '../voters/options.ts';
import type { ArbiterReport, ArbiterVerdict, Heuristics } from './messages.ts';
import { sameView, type ViewName } from '../voters/view-name.ts';

export type ArbiterClientInput =
  | ReportedView
  | { readonly type: 'heuristics'; readonly result: Heuristics }
  | { readonly type: 'verdict'; readonly arbiter: number; readonly verdict: ArbiterVerdict }
  | { readonly type: 'tick' };

type ArbiterClientEffect =
  /** Send a report to the arbiter with this index. */
  | { readonly type: 'report'; readonly arbiter: number; readonly report: ArbiterReport }
  /** The combined verdict on the current view. `leaseUntil` is on this node's monotonic clock. */
  | DeviceVerdict;

const REPORT_INTERVAL_MS = 250;
/** Number of reports whose send time is retained for matching replies: 8 seconds' worth. */
const SENT_MAX = 32;

interface ArbiterClientOptions {
  readonly self: NodeId;
  readonly arbiters: number;
  readonly device: DeviceOptions;
}

export class ArbiterClient {
  readonly #options: ArbiterClientOptions;
  readonly #sentAt = new Map<number, number>();
  readonly #answers = new Map<
    number,
    { readonly verdict: ArbiterVerdict; readonly until: number; readonly exclusiveAt: number }
  >();
  #view: ReportedView | undefined;
  #heuristics: Heuristics = 'none';
  #number = 0;
  #reportAt = 0;

  constructor(options: ArbiterClientOptions) {
    this.#options = options;
  }

  step(input: ArbiterClientInput, now: number): readonly ArbiterClientEffect[] {
    switch (input.type) {
      case 'view': {
        if (this.#view !== undefined && !sameView(this.#view.view, input.view)) this.#answers.clear();
        this.#view = input;
        return this.#report(now);
      }
      case 'heuristics': {
        const hasChanged = input.result !== this.#heuristics;
        this.#heuristics = input.result;
        return hasChanged ? this.#report(now) : [];
      }
      case 'verdict':
        return this.#take(input.arbiter, input.verdict, now);
      case 'tick':
        return now >= this.#reportAt ? this.#report(now) : [];
    }
  }

  wakeAt(): number | undefined {
    return this.#view === undefined ? undefined : this.#reportAt;
  }

  #report(now: number): readonly ArbiterClientEffect[] {
    const view = this.#view;
    if (view === undefined) return [];
    this.#reportAt = now + REPORT_INTERVAL_MS;
    this.#number += 1;
    this.#sentAt.set(this.#number, now);
    this.#sentAt.delete(this.#number - SENT_MAX);
    const { self, device, arbiters } = this.#options;
    const report: ArbiterReport = {
      node: self,
      number: this.#number,
      view: view.view,
      members: view.members.toSorted(byNumber),
      active: view.active,
      base: view.base,
      lineage: view.lineage,
      heuristics: this.#heuristics,
      algorithm: device.algorithm,
      tieBreaker: device.tieBreaker,
      keepsLineage: true,
      storedOn: view.storedOn.toSorted(byNumber),
      ...(view.acknowledgesAlone === true ? { acknowledgesAlone: true } : {}),
      ...(view.goesOnWithout === true ? { goesOnWithout: true } : {}),
    };
    return Array.from({ length: arbiters }, (_, arbiter) => ({ type: 'report' as const, arbiter, report }));
  }

  #take(arbiter: number, verdict: ArbiterVerdict, now: number): readonly ArbiterClientEffect[] {
    const view = this.#view;
    const sentAt = this.#sentAt.get(verdict.number);
    if (view === undefined || sentAt === undefined || arbiter < 0 || arbiter >= this.#options.arbiters) return [];
    if (!sameView(verdict.view, view.view)) return [];
    const known = this.#answers.get(arbiter);
    if (known !== undefined && known.verdict.number > verdict.number) return []; // superseded by a newer reply
    const until = verdict.vote === 'grant' ? sentAt + verdict.leaseMs : sentAt;
    this.#answers.set(arbiter, { verdict, until, exclusiveAt: now + verdict.exclusiveAfterMs });
    const { mustExceed } = verdict;
    return [{ ...this.#together(view.view, now), ...(mustExceed === undefined ? {} : { mustExceed }) }];
  }

  #together(view: ViewName, now: number): DeviceVerdict {
    const needed = Math.floor(this.#options.arbiters / 2) + 1;
    const answers = [...this.#answers.values()];
    const granted = answers
      .filter(({ verdict, until }) => verdict.vote === 'grant' && until > now)
      .toSorted((a, b) => byNumber(b.until, a.until));
    const last = granted[needed - 1];
    if (last !== undefined) {
      const exclusiveAt = Math.max(...granted.map((answer) => answer.exclusiveAt));
      const reason = last.verdict.reason;
      const records = granted.filter(({ verdict }) => verdict.isNoted !== false);
      return {
        type: 'deviceVerdict',
        view,
        vote: 'grant',
        leaseUntil: last.until,
        exclusiveAfterMs: Math.max(0, exclusiveAt - now),
        reason,
        isNoted: records.length >= needed,
      };
    }
    const denied = answers.filter(({ verdict }) => verdict.vote === 'deny');
    const isDenied = denied.length > this.#options.arbiters - needed;
    const reason = (isDenied ? denied : answers)[0]?.verdict.reason ?? 'no answer yet';
    const newestOn = denied.find(({ verdict }) => verdict.newestOn !== undefined)?.verdict.newestOn;
    return {
      type: 'deviceVerdict',
      view,
      vote: isDenied ? 'deny' : 'wait',
      leaseUntil: now,
      exclusiveAfterMs: 0,
      reason,
      ...(newestOn === undefined ? {} : { newestOn }),
    };
  }
}
