/**
 * An HTTP witness: the member that writes its view to an object holds the vote for one lease period. The server needs
 * to provide only compare-and-swap (`If-Match` with the last ETag, or `If-None-Match: *` for the first write), so that
 * one of two concurrent writes fails.
 *
 * The holder measures its lease from before the write that renews it. Other nodes consider it expired once the object
 * has been unchanged for 1.2 lease periods on their own clock. A write whose response was lost may have succeeded, so
 * the object is read again before anything else is done.
 *
 * The object also holds the note of which nodes have the newest state. A view that does not take the vote updates only
 * the note, which neither acquires nor renews a lease.
 */
import type { NodeId } from '@systole/kernel';
import type { DeviceOptions } from '../base/options.ts';
import {
  hasMoreToNote,
  isNotedAlone,
  mayKnowNewest,
  type Newest,
  newestIn,
  newestWith,
  numberToExceed,
} from '../base/newest-on.ts';
import { sameView } from '../base/view-name.ts';
import {
  CLOCK_MARGIN,
  lacksNewest,
  newestWithout,
  notNeeded,
  renumbering,
  startAfterMs,
  verdictFor,
  type WitnessVerdict,
  type WitnessView,
} from './claim.ts';

const HTTP_LEASE_MS = 15_000;
const HTTP_INTERVAL_MS = 3000;

/** The JSON contents of the object. */
interface HttpRecord extends Newest {
  readonly cluster: string;
  readonly node: NodeId;
  readonly incarnation: number;
  readonly view: { readonly number: number; readonly hash: number };
  readonly members: readonly NodeId[];
  readonly base: { readonly generation: number; readonly revision: number };
  /**
   * Incremented on each renewal, so that the ETag changes. 0 if the vote has never been held and the object exists only
   * for its note.
   */
  readonly sequence: number;
}

export type HttpInput =
  | WitnessView
  /** The object's contents. `etag` is undefined if it does not exist. */
  | { readonly type: 'read'; readonly etag: string | undefined; readonly body: string }
  /** The write succeeded, and this is the object's new ETag. */
  | { readonly type: 'written'; readonly etag: string }
  /** The write was rejected because another node had changed the object. */
  | { readonly type: 'changed' }
  | { readonly type: 'failed'; readonly problem: string }
  | { readonly type: 'tick' };

export type HttpEffect =
  | { readonly type: 'get' }
  /** A conditional write: only if the object still has this ETag or, if `ifEtag` is undefined, does not exist. */
  | { readonly type: 'put'; readonly ifEtag: string | undefined; readonly body: string }
  | WitnessVerdict;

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
  /** The write in progress. `view` is absent if it updates only the note. */
  #asked: { readonly view?: WitnessView; readonly newest: Newest } | undefined;
  /** The note stored in the object. */
  #newest: Newest = {};

  constructor(options: HttpWitnessOptions) {
    this.#options = options;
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
        return this.#isBusy ? this.#read(input.etag, input.body, now) : [];
      case 'written':
        return this.#isBusy ? this.#hold(input.etag, now) : [];
      case 'changed':
        return this.#wait(now, 0);
      case 'failed':
        this.#problem = input.problem;
        return this.#wait(now, HTTP_INTERVAL_MS);
    }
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
    const newest = newestWith(this.#newest, view);
    this.#asked = { view, newest };
    return { type: 'put', ifEtag, body: JSON.stringify({ ...this.#recordFor(view, this.#sequence), ...newest }) };
  }

  #recordFor({ view, members, base: { generation, revision } }: WitnessView, sequence: number): HttpRecord {
    const { cluster, self: node, incarnation } = this.#options;
    return { cluster, node, incarnation, view, members, base: { generation, revision }, sequence };
  }

  #read(etag: string | undefined, body: string, now: number): readonly HttpEffect[] {
    this.#problem = undefined;
    const record = readRecord(body);
    if (etag !== undefined && record !== undefined && record.cluster !== this.#options.cluster) {
      this.#problem = `the object belongs to the cluster ${record.cluster}`;
      return this.#wait(now, HTTP_INTERVAL_MS);
    }
    if (this.#seen === undefined || this.#seen.etag !== etag) {
      const changedAt = isSameLease(this.#seen?.record, record) ? (this.#seen?.changedAt ?? now) : now;
      this.#seen = { etag, record, changedAt };
    }
    this.#newest = newestIn(record);
    const view = this.#claimant;
    const newest = view === undefined ? undefined : newestWithout(this.#newest, view);
    if (view !== undefined && newest !== undefined && (record !== undefined || this.#takenMs === 0)) {
      this.#asked = { newest };
      const noted = JSON.stringify({ ...(record ?? this.#recordFor(view, 0)), ...newest });
      return this.#renumbering(view, now) ?? [{ type: 'put', ifEtag: etag, body: noted }];
    }
    const startAfter = view?.isNeeded === true ? startAfterMs(view, this.#options.device) : undefined;
    if (view === undefined || startAfter === undefined || !mayKnowNewest(this.#newest, view))
      return this.#wait(now, HTTP_INTERVAL_MS);
    if (this.#takenMs > 0) return this.#wait(now, Math.min(this.#takenMs, HTTP_INTERVAL_MS));
    const tooLow = this.#renumbering(view, now);
    if (tooLow !== undefined) return tooLow;
    const startAt = this.#viewSince + startAfter;
    if (now < startAt) return this.#wait(now, startAt - now);
    this.#began = now;
    return [this.#put(view, etag)];
  }

  /** Requests a higher view number. Returns undefined if the view's number exceeds that of the last holder. */
  #renumbering(view: WitnessView, now: number): readonly HttpEffect[] | undefined {
    const mustExceed = numberToExceed(view.view, [this.#seen?.record?.view], this.#newest);
    if (mustExceed === undefined) return undefined;
    this.#schedulePoll(now, HTTP_INTERVAL_MS);
    return [renumbering(view, mustExceed)];
  }

  /** How long the lease of another node, or of the previous run, may still be valid; 0 if the vote is free. */
  get #takenMs(): number {
    if (this.#seen?.etag === undefined) return 0;
    const { node, incarnation, sequence } = this.#seen.record ?? {};
    if (sequence === 0 || (node === this.#options.self && incarnation === this.#options.incarnation)) return 0;
    return Math.max(0, this.#seen.changedAt + HTTP_LEASE_MS * CLOCK_MARGIN - this.#began);
  }

  #hold(etag: string, now: number): readonly HttpEffect[] {
    const view = this.#claimant;
    const asked = this.#asked;
    this.#newest = asked?.newest ?? {};
    if (asked?.view === undefined) return this.#wait(now, 0); // further members may have stored the CIB meanwhile
    this.#ownEtag = etag;
    if (view === undefined || !sameView(asked.view.view, view.view)) return this.#wait(now, 0);
    const before = this.#held;
    const isMoved = before !== undefined && !sameView(before.view.view, view.view);
    const left = isMoved ? Math.max(0, before.until - now) : 0;
    this.#isBusy = false;
    this.#held = { view, until: this.#began + HTTP_LEASE_MS };
    const isNoted = isNotedAlone(this.#newest, view);
    // The note may have become outdated while the request was in progress.
    this.#pollAt = hasMoreToNote(this.#newest, view) ? now : this.#began + HTTP_INTERVAL_MS;
    const verdict = verdictFor(view, 'grant', `the witness's vote is held for view ${view.view.number}`);
    return [{ ...verdict, leaseUntil: this.#held.until, exclusiveAfterMs: Math.ceil(left * CLOCK_MARGIN), isNoted }];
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
    if (!view.isNeeded) return [verdictFor(view, 'wait', notNeeded)];
    if (startAfterMs(view, this.#options.device) === undefined)
      return [verdictFor(view, 'deny', 'this view has fewer than half of the votes')];
    if (!mayKnowNewest(this.#newest, view)) return [lacksNewest(view, this.#newest)];
    if (this.#takenMs === 0) return [verdictFor(view, 'wait', "requesting the witness's vote")];
    const { view: other, members } = this.#seen?.record ?? { view: { number: 0 }, members: [] };
    return [
      verdictFor(view, 'deny', `the witness's vote is held for view ${other.number} of nodes ${members.join(', ')}`),
    ];
  }
}

/** Whether the vote was neither acquired nor renewed between the two records. */
const isSameLease = (a: HttpRecord | undefined, b: HttpRecord | undefined): boolean =>
  a !== undefined &&
  b !== undefined &&
  a.node === b.node &&
  a.incarnation === b.incarnation &&
  a.sequence === b.sequence &&
  sameView(a.view, b.view);

/**
 * Returns undefined if the object was not written by a cluster member. It is then treated as a lease, and replaced
 * after it expires.
 */
function readRecord(body: string): HttpRecord | undefined {
  try {
    const record = JSON.parse(body) as Partial<HttpRecord> | null;
    const isOne =
      typeof record?.cluster === 'string' && typeof record.node === 'number' && Array.isArray(record.members);
    if (!isOne || typeof record.view?.number !== 'number') return undefined;
    const { newestOn, newestSince, ...wait } = record as HttpRecord;
    if (!Array.isArray(newestOn) || !newestOn.every((node) => typeof node === 'number')) return wait;
    return { ...wait, newestOn, ...(typeof newestSince === 'number' ? { newestSince } : {}) };
  } catch {
    return undefined;
  }
}
