/**
 * An HTTP witness: the member that writes its view to an object holds the vote for one lease period. The server needs
 * to provide only compare-and-swap (`If-Match` with the last ETag, or `If-None-Match: *` for the first write), so that
 * one of two concurrent writes fails.
 *
 * The holder measures its lease from before the write that renews it. Other nodes consider it expired once the object
 * has been unchanged for 1.2 lease periods on their own clock. A write whose response was lost may have succeeded, so
 * the object is read again before anything else is done.
 *
 * The object also holds the record of which nodes have the newest state. A view that does not take the vote updates only
 * the record, which neither acquires nor renews a lease.
 *
 * The server's compare-and-swap is not taken on trust. The write that acquires the vote is repeated with the same
 * condition, and the vote counts only if the server rejects that. While nobody holds the vote, every member runs
 * `http-check.ts` periodically.
 */
import type { NodeId } from '@systole/kernel';
import type { DeviceVerdict } from '../voters/device.ts';
import type { DeviceOptions } from '../voters/options.ts';
import {
  hasMoreToRecord,
  isRecordedAlone,
  includesUpToDateNode,
  type UpToDateNodes,
  upToDateNodesIn,
  upToDateNodesWith,
  numberToExceed,
} from '../voters/up-to-date-nodes.ts';
import { sameView } from '../voters/view-name.ts';
import { CheckSchedule } from './check-schedule.ts';
import {
  CLOCK_MARGIN,
  hasDeparted,
  deniedAsOutdated,
  mayStillBeReliedOn,
  mustRelease,
  upToDateNodesWithoutVote,
  notNeeded,
  pollWhileDeniedMs,
  renumbering,
  startAfterMs,
  type UnreleasedLease,
  verdictFor,
  type WitnessView,
} from './claim.ts';
import {
  checkConditionalWrites,
  conditionHeader,
  type HttpCheck,
  otherCluster,
  staleWriteAccepted,
} from './http-check.ts';
import {
  type HttpAnswer,
  type HttpRecord,
  type HttpRequest,
  isSameLease,
  isStaleRecord,
  put,
  readRecord,
  staleRecord,
  unusedRecord,
} from './http-object.ts';

const HTTP_LEASE_MS = 15_000;
const HTTP_INTERVAL_MS = 3000;
/**
 * How long a new view may wait for a vote that is free: the tie-breaker's head start, and two claims of three slow
 * requests each. It leaves time to stop resources before a watchdog of 5 s expires.
 */
export const CLAIM_WAIT_MS = 4000;
/** The delay after a failed request during that wait. */
const CLAIM_RETRY_MS = 100;

const requesting = "requesting the witness's vote";

export type HttpInput = WitnessView | HttpAnswer | { readonly type: 'tick' };
export type HttpEffect = HttpRequest | DeviceVerdict;

/** A write that acquires or renews the lease. */
interface Claim {
  readonly view: WitnessView;
  readonly record: HttpRecord;
  readonly ifEtag: string | undefined;
  /** Set once the write has succeeded, while it is being repeated. */
  readonly etag?: string;
}

interface HttpWitnessOptions {
  readonly cluster: string;
  readonly self: NodeId;
  readonly incarnation: number;
  readonly device: DeviceOptions;
}

export class HttpWitness {
  readonly #options: HttpWitnessOptions;
  #view: WitnessView | undefined;
  #viewSince = 0;
  #isBusy = false;
  #began = 0;
  #pollAt = 0;
  #sequence = 0;
  /** The object as last read, and when its lease last changed. */
  #seen:
    | { readonly etag: string | undefined; readonly record: HttpRecord | undefined; readonly changedAt: number }
    | undefined;
  #held: { readonly view: WitnessView; readonly until: number } | undefined;
  /** The object's ETag after our own last write. */
  #ownEtag: string | undefined;
  #problem: string | undefined;
  /** The write in progress, unless it only updates the record or releases the lease. */
  #claim: Claim | undefined;
  /** The record stored in the object. */
  #upToDateNodes: UpToDateNodes = {};
  /** Until when absent nodes may rely on a lease that ended early. */
  #reliedOnUntil = 0;
  readonly #checks: CheckSchedule;
  #check: HttpCheck | undefined;
  #checksBegun = 0;

  constructor(options: HttpWitnessOptions) {
    this.#options = options;
    this.#checks = new CheckSchedule(options.self);
  }

  /** Why the witness would not give this node its vote, although it can be read. */
  get problem(): string | undefined {
    return this.#checks.problem;
  }

  get unreleasedLease(): UnreleasedLease | undefined {
    const until = Math.max(this.#expiresAt, this.#viewSince + HTTP_LEASE_MS * CLOCK_MARGIN);
    return this.#isFree ? undefined : { holder: this.#seen?.record, until };
  }

  /** Undefined while a request is in progress. */
  wakeAt(): number | undefined {
    return this.#isBusy ? undefined : this.#pollAt;
  }

  step(input: HttpInput, now: number): readonly HttpEffect[] {
    switch (input.type) {
      case 'view':
        if (this.#view === undefined || !sameView(this.#view.view, input.view)) this.#viewSince = now;
        this.#view = input;
        this.#pollAt = Math.min(this.#pollAt, now);
        return this.#isBusy ? [] : this.#begin(now);
      case 'tick':
        return this.#isBusy || now < this.#pollAt ? [] : this.#begin(now);
      case 'read':
      case 'written':
      case 'changed':
      case 'failed':
        if (!this.#isBusy) return [];
        return this.#check === undefined ? this.#answered(input, now) : this.#continueCheck(this.#check, input, now);
    }
  }

  #answered(answer: HttpAnswer, now: number): readonly HttpEffect[] {
    const claim = this.#claim;
    this.#claim = undefined;
    switch (answer.type) {
      case 'read': {
        const effects = this.#read(answer.etag, answer.body, now);
        return [...this.#outlook(now), ...effects];
      }
      case 'written':
        // After a record, further members may have stored the CIB.
        return claim === undefined ? this.#wait(now, 0) : this.#claimed(claim, answer.etag, now);
      case 'changed':
        return claim?.etag === undefined ? this.#wait(now, 0) : this.#hold(claim, claim.etag, now);
      case 'failed':
        this.#problem = answer.problem;
        if (this.#awaitsVote(now)) return this.#wait(now, CLAIM_RETRY_MS);
        this.#checks.failed({ kind: 'failed', problem: answer.problem }, now);
        return this.#wait(now, HTTP_INTERVAL_MS);
    }
  }

  /** Whether a new view needs the vote, and would lose quorum if it took much longer. */
  #awaitsVote(now: number): boolean {
    return this.#view?.isNeeded === true && now < this.#viewSince + CLAIM_WAIT_MS && !this.#isHeldBy(this.#view, now);
  }

  /** After a read, extends the view's wait if it can expect the vote. A node that is cut off gets no extension. */
  #outlook(now: number): readonly HttpEffect[] {
    const view = this.#view;
    if (view?.active !== true || !this.#awaitsVote(now)) return [];
    const holder = this.#seen?.record?.view;
    const isExpected =
      (this.#problem ?? this.problem) === undefined &&
      startAfterMs(view, this.#options.device) !== undefined &&
      includesUpToDateNode(this.#upToDateNodes, view) &&
      (this.#takenMs === 0 || (holder !== undefined && sameView(holder, view.view)));
    return [
      { ...verdictFor(view, 'wait', requesting), expectedBy: this.#viewSince + (isExpected ? CLAIM_WAIT_MS : 0) },
    ];
  }

  #begin(now: number): readonly HttpEffect[] {
    this.#isBusy = true;
    this.#began = now;
    const view = this.#claimant;
    const isHeld = view?.isNeeded === true && this.#isHeldBy(view, now) && this.#ownEtag !== undefined;
    return isHeld ? [this.#put(view, this.#ownEtag)] : [{ type: 'get' }];
  }

  get #claimant(): WitnessView | undefined {
    const view = this.#view;
    return view?.active === true && view.members[0] === this.#options.self ? view : undefined;
  }

  #isHeldBy(view: WitnessView, now: number): boolean {
    return this.#held !== undefined && this.#held.until > now && sameView(this.#held.view.view, view.view);
  }

  #put(view: WitnessView, ifEtag: string | undefined): HttpEffect {
    this.#sequence += 1;
    const record = { ...this.#recordFor(view, this.#sequence), ...upToDateNodesWith(this.#upToDateNodes, view) };
    this.#claim = { view, record, ifEtag };
    return put(ifEtag, record);
  }

  #recordFor({ view, members, base: { generation, revision } }: WitnessView, sequence: number): HttpRecord {
    const { cluster, self: node, incarnation } = this.#options;
    return { cluster, node, incarnation, view, members, base: { generation, revision }, sequence };
  }

  #read(etag: string | undefined, body: string, now: number): readonly HttpEffect[] {
    this.#problem = undefined;
    const record = readRecord(body);
    if (etag !== undefined && record !== undefined && record.cluster !== this.#options.cluster) {
      this.#problem = otherCluster(record);
      this.#checks.failed({ kind: 'unsafe', problem: this.#problem }, now);
      return this.#wait(now, HTTP_INTERVAL_MS);
    }
    if (this.#seen === undefined || this.#seen.etag !== etag) {
      const changedAt = isSameLease(this.#seen?.record, record) ? (this.#seen?.changedAt ?? now) : now;
      this.#seen = { etag, record, changedAt };
    }
    if (record !== undefined && isStaleRecord(record) && this.#takenMs > 0 && this.problem === undefined)
      this.#checks.failed(staleWriteAccepted(), now);
    this.#upToDateNodes = upToDateNodesIn(record);
    return this.#recordUpToDateNodes(etag, record, now) ?? this.#release(etag, record) ?? this.#acquire(etag, now);
  }

  #recordUpToDateNodes(
    etag: string | undefined,
    record: HttpRecord | undefined,
    now: number,
  ): readonly HttpEffect[] | undefined {
    const view = this.#claimant;
    const newest = view === undefined ? undefined : upToDateNodesWithoutVote(this.#upToDateNodes, view);
    if (view === undefined || newest === undefined || (record === undefined && this.#takenMs > 0)) return undefined;
    return this.#renumbering(view, now) ?? [put(etag, { ...(record ?? this.#recordFor(view, 0)), ...newest })];
  }

  #release(etag: string | undefined, record: HttpRecord | undefined): readonly HttpEffect[] | undefined {
    if (this.#view === undefined || record === undefined || !this.#isOwn(record)) return undefined;
    if (record.sequence === 0 || record.isReleased === true) return undefined;
    if (!mustRelease(this.#options.self, this.#view, record.view)) return undefined;
    this.#held = undefined;
    this.#reliedOnUntil = this.#expiresAt;
    return [put(etag, { ...record, isReleased: true })];
  }

  #acquire(etag: string | undefined, now: number): readonly HttpEffect[] {
    const view = this.#claimant;
    const startAfter = view?.isNeeded === true ? startAfterMs(view, this.#options.device) : undefined;
    if (view === undefined || startAfter === undefined)
      return this.#beginCheck(etag, now) ?? this.#wait(now, HTTP_INTERVAL_MS);
    const pollMs = pollWhileDeniedMs(now - this.#viewSince, HTTP_INTERVAL_MS);
    if (!includesUpToDateNode(this.#upToDateNodes, view)) return this.#wait(now, pollMs);
    if (this.#takenMs > 0) return this.#wait(now, Math.min(this.#takenMs, pollMs));
    const tooLow = this.#renumbering(view, now);
    if (tooLow !== undefined) return tooLow;
    const startAt = this.#viewSince + startAfter;
    if (now < startAt) return this.#wait(now, startAt - now);
    const before = this.#seen?.record;
    if (before !== undefined && before.sequence > 0 && !this.#isOwn(before) && mayStillBeReliedOn(before.node, view))
      this.#reliedOnUntil = Math.max(this.#reliedOnUntil, this.#expiresAt);
    this.#began = now;
    return [this.#put(view, etag)];
  }

  #beginCheck(etag: string | undefined, now: number): readonly HttpEffect[] | undefined {
    if (this.#view === undefined || !this.#checks.isDue(this.#view, this.#viewSince, now) || this.#takenMs > 0)
      return undefined;
    const { cluster, self, incarnation } = this.#options;
    const found = this.#seen?.record ?? unusedRecord(cluster);
    // Mark an expired lease, or a node that restarts would have to watch it expire again.
    const record = this.#isOwn(found) ? found : { ...found, isReleased: true };
    this.#checksBegun += 1;
    this.#check = checkConditionalWrites(etag, record, `${self}.${incarnation}.${this.#checksBegun}`);
    return this.#continueCheck(this.#check, undefined, now);
  }

  #continueCheck(check: HttpCheck, answer: HttpAnswer | undefined, now: number): readonly HttpEffect[] {
    const next = answer === undefined ? check.next() : check.next(answer);
    const isInterrupted = this.#view === undefined || !this.#checks.isDue(this.#view, this.#viewSince, now);
    if (next.done !== true && !isInterrupted) return [next.value];
    this.#check = undefined;
    if (next.done === true && next.value === undefined) this.#checks.passed(now);
    if (next.done === true && next.value !== undefined) this.#checks.failed(next.value, now);
    return this.#wait(now, isInterrupted ? 0 : HTTP_INTERVAL_MS);
  }

  /** Requests a higher view number. Returns undefined if the view's number exceeds that of the last holder. */
  #renumbering(view: WitnessView, now: number): readonly HttpEffect[] | undefined {
    const mustExceed = numberToExceed(view.view, [this.#seen?.record?.view], this.#upToDateNodes);
    if (mustExceed === undefined) return undefined;
    this.#schedulePoll(now, HTTP_INTERVAL_MS);
    return [renumbering(view, mustExceed)];
  }

  #isOwn({ node, incarnation }: HttpRecord): boolean {
    return node === this.#options.self && incarnation === this.#options.incarnation;
  }

  /** When the lease that was last read expires at the latest, unless it is renewed. */
  get #expiresAt(): number {
    return (this.#seen?.changedAt ?? 0) + HTTP_LEASE_MS * CLOCK_MARGIN;
  }

  /** How long the lease of another node, or of the previous run, may still be valid; 0 if the vote is free. */
  get #takenMs(): number {
    return this.#isFree ? 0 : Math.max(0, this.#expiresAt - this.#began);
  }

  get #isFree(): boolean {
    if (this.#seen?.etag === undefined) return true;
    const { record } = this.#seen;
    return (
      record !== undefined &&
      (record.sequence === 0 || record.isReleased === true || this.#isOwn(record) || hasDeparted(record, this.#view))
    );
  }

  /** Handles a successful write of the lease. Unless that extends a valid lease, the same write must now fail. */
  #claimed(claim: Claim, etag: string, now: number): readonly HttpEffect[] {
    if (claim.etag !== undefined) {
      this.#checks.failed(staleWriteAccepted(conditionHeader(claim.ifEtag)), now);
      return this.#wait(now, HTTP_INTERVAL_MS);
    }
    if (this.#held !== undefined && this.#held.until > now) return this.#hold(claim, etag, now);
    this.#claim = { ...claim, etag };
    return [put(claim.ifEtag, staleRecord(claim.record))];
  }

  #hold(claim: Claim, etag: string, now: number): readonly HttpEffect[] {
    const view = this.#claimant;
    this.#upToDateNodes = upToDateNodesIn(claim.record);
    this.#ownEtag = etag;
    this.#checks.passed(now);
    if (view === undefined || view.hasLeft === true || !sameView(claim.view.view, view.view)) return this.#wait(now, 0);
    const before = this.#held;
    const isMoved = before !== undefined && !sameView(before.view.view, view.view);
    const left = isMoved ? Math.max(0, before.until - now) : 0;
    this.#isBusy = false;
    this.#held = { view, until: this.#began + HTTP_LEASE_MS };
    const isNoted = isRecordedAlone(this.#upToDateNodes, view);
    // The record may have become outdated while the request was in progress.
    this.#pollAt = hasMoreToRecord(this.#upToDateNodes, view) ? now : this.#began + HTTP_INTERVAL_MS;
    const verdict = verdictFor(view, 'grant', 'the witness votes for this partition');
    const exclusiveAfterMs = Math.ceil(Math.max(left * CLOCK_MARGIN, this.#reliedOnUntil - now));
    return [{ ...verdict, leaseUntil: this.#held.until, exclusiveAfterMs, isNoted }];
  }

  #schedulePoll(now: number, waitMs: number): void {
    this.#isBusy = false;
    this.#ownEtag = undefined; // forces a read before the next write
    this.#pollAt = now + waitMs;
  }

  #wait(now: number, waitMs: number): readonly HttpEffect[] {
    this.#schedulePoll(now, waitMs);
    const view = this.#claimant;
    if (view === undefined || this.#isHeldBy(view, now)) return [];
    if (this.#problem !== undefined)
      return [verdictFor(view, 'wait', `the witness is not responding: ${this.#problem}`)];
    const unusable = this.problem === undefined ? undefined : `the witness is unusable: ${this.problem}`;
    if (!view.isNeeded) return [verdictFor(view, 'wait', unusable ?? notNeeded)];
    if (startAfterMs(view, this.#options.device) === undefined)
      return [verdictFor(view, 'deny', 'this partition has fewer than half of the votes')];
    if (!includesUpToDateNode(this.#upToDateNodes, view)) return [deniedAsOutdated(view, this.#upToDateNodes)];
    if (unusable !== undefined) return [verdictFor(view, 'wait', unusable)];
    if (this.#takenMs === 0) return [verdictFor(view, 'wait', requesting)];
    const members = this.#seen?.record?.members ?? [];
    return [verdictFor(view, 'deny', `the witness votes for the partition with node ${members.join(', ')}`)];
  }
}
