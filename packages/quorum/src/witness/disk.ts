/**
 * The vote of a shared disk: Disk Paxos with one disk, and a lease. Every node has a slot that only it writes; the first
 * member of a view goes to the disk for all, the others hear of the lease in its heartbeats.
 *
 *     look ─► promise: write a higher ballot, read all ─► accept: write the view under it, read all ─► held, renewed
 *        ▲       a higher ballot, or another's valid lease │            a higher ballot │
 *        └────────────────────────────────────────────────┴────────────────────────────┘
 *
 * Two that ask at once: each writes before it reads, so at least one of them sees the other, and the lower ballot yields.
 *
 * A lease counts at its holder from before the write that renews it; others take it for over when that slot stood still
 * for the lease and a fifth, from after the read that showed its last change, on their own clock. So it ends at the
 * holder first, however long the writes take. A holder whose lease ran out asks anew like all others.
 *
 * A path that hangs answers nothing; then nothing is renewed, and the vote is lost in time. Whatever is written later
 * only touches this node's own slot, with a ballot that is low by then.
 *
 * Who alone has what was acknowledged last is noted in the slot of the node that goes to the disk, by the write that renews or
 * takes the vote. Only when no higher ballot is found after it does the note count: who asks later has read it. A view that
 * leaves the vote alone writes only the note.
 *
 * Semantics: Gafni and Lamport, "Disk Paxos" (2003).
 */
import type { NodeId } from '@systole/kernel';
import type { DeviceOptions } from '../base/options.ts';
import {
  hasMoreToNote,
  isNotedAlone,
  isSameNewest,
  mayKnowNewest,
  type Newest,
  newestWith,
  numberToExceed,
} from '../base/newest-on.ts';
import { sameView, type ViewName } from '../base/view-name.ts';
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
import { decodeNote, decodeSlot, decodeViewCopy, encodeSlot, type NewestNote, type Slot } from './slot.ts';

export const DISK_LEASE_MS = 5000;
const DISK_INTERVAL_MS = 1000;
/** Who yielded to a higher ballot asks again after so long, times its place: two must not meet again and again. */
const RETRY_MS = 200;

export type DiskInput =
  | WitnessView
  /** All slots, and whose each is, as the disk's header says at that moment. */
  | { readonly type: 'read'; readonly nodes: readonly NodeId[]; readonly slots: readonly Uint8Array[] }
  | { readonly type: 'written' }
  /** What was asked for last did not work. */
  | { readonly type: 'failed'; readonly problem: string }
  | { readonly type: 'tick' };

export type DiskEffect =
  | { readonly type: 'readAll' }
  /** This node's slot. */
  | { readonly type: 'write'; readonly bytes: Uint8Array }
  | WitnessVerdict;

interface DiskWitnessOptions {
  readonly self: NodeId;
  readonly incarnation: number;
  readonly device: DeviceOptions;
}

/** What was read of another's slot, and when it had changed. */
interface Seen {
  readonly slot: Slot | 'empty' | 'torn';
  /** In a torn slot, too. */
  readonly note: NewestNote | undefined;
  /** For which its node took the vote last; in a torn slot, too. */
  readonly view: ViewName | undefined;
  readonly text: string;
  readonly changedAt: number;
}

type Step = 'look' | 'promise' | 'accept' | 'renew' | 'note';

export class DiskWitness {
  readonly #options: DiskWitnessOptions;
  readonly #seen = new Map<NodeId, Seen>();
  #own: Slot;
  /** Own slot was read once: the previous run may have left a promise there. */
  #isKnown = false;
  #view: WitnessView | undefined;
  #viewSince = 0;
  #step: Step = 'look';
  /** An answer of the disk is awaited. */
  #isBusy = false;
  #began = 0;
  #now = 0;
  /** The vote is this view's until then. */
  #held: { readonly view: WitnessView; readonly until: number } | undefined;
  #lookAt = 0;
  #problem: string | undefined;
  /** Of this node's slot among the others. */
  #place = 0;

  constructor(options: DiskWitnessOptions) {
    this.#options = options;
    const { self: node, incarnation } = options;
    const nothing = { promised: 0, accepted: 0, view: { number: 0, hash: 0 }, members: [], sequence: 0 };
    this.#own = { node, incarnation, ...nothing, base: { generation: 0, revision: 0 } };
  }

  /** Undefined while an answer of the disk is awaited. */
  wakeAt(): number | undefined {
    return this.#isBusy ? undefined : this.#lookAt;
  }

  step(input: DiskInput, now: number): readonly DiskEffect[] {
    this.#now = now;
    switch (input.type) {
      case 'view':
        if (this.#view === undefined || !sameView(this.#view.view, input.view)) this.#viewSince = now;
        this.#view = input;
        this.#lookAt = Math.min(this.#lookAt, now);
        return this.#isBusy ? [] : this.#begin(now);
      case 'tick':
        return this.#isBusy || now < this.#lookAt ? [] : this.#begin(now);
      case 'written':
        if (!this.#isBusy) return [];
        return [{ type: 'readAll' }];
      case 'read':
        if (!this.#isBusy) return [];
        this.#isBusy = false;
        this.#problem = undefined;
        this.#take(input.nodes, input.slots, now);
        return this.#after(now);
      case 'failed':
        this.#isBusy = false;
        this.#problem = input.problem;
        this.#step = 'look';
        return this.#rest(now, DISK_INTERVAL_MS);
    }
  }

  /** The next walk to the disk. */
  #begin(now: number): readonly DiskEffect[] {
    this.#isBusy = true;
    this.#began = now;
    const view = this.#claimant;
    if (view?.isNeeded !== true || !this.#isHeldBy(view, now)) {
      this.#step = 'look';
      return [{ type: 'readAll' }];
    }
    // A promise that came to nothing is not what the vote is held under: it is made good before the next renewal.
    if (this.#own.accepted !== this.#own.promised) return this.#promise();
    this.#step = 'renew';
    const noted = this.#noting(newestWith(this.#newest, view), this.#own.accepted);
    return this.#write({ ...this.#own, ...noted, sequence: (this.#own.sequence + 1) >>> 0 });
  }

  get #retryMs(): number {
    return RETRY_MS * (1 + this.#place);
  }

  /** The present view, if it is active and this node is the one that goes to the disk for it. */
  get #claimant(): WitnessView | undefined {
    const view = this.#view;
    return view?.active === true && view.members[0] === this.#options.self ? view : undefined;
  }

  #isHeldBy(view: WitnessView, now: number): boolean {
    return this.#held !== undefined && this.#held.until > now && sameView(this.#held.view.view, view.view);
  }

  #write(slot: Slot): readonly DiskEffect[] {
    this.#own = slot;
    return [{ type: 'write', bytes: encodeSlot(slot) }];
  }

  #take(nodes: readonly NodeId[], slots: readonly Uint8Array[], now: number): void {
    this.#place = Math.max(0, nodes.indexOf(this.#options.self));
    for (const [index, node] of nodes.entries()) {
      const bytes = slots[index];
      if (bytes === undefined) continue;
      const slot = decodeSlot(bytes);
      const note = decodeNote(bytes);
      const view = typeof slot === 'object' ? slot.view : decodeViewCopy(bytes);
      if (node === this.#options.self) {
        this.#takeOwn({ slot, note, view, text: 'previous run', changedAt: now });
        continue;
      }
      // A note renews no lease.
      const text =
        typeof slot === 'object'
          ? JSON.stringify({ ...slot, newest: undefined })
          : `${slot} ${String(new Uint8Array(bytes).at(-1))}`;
      const before = this.#seen.get(node);
      this.#seen.set(node, { slot, note, view, text, changedAt: before?.text === text ? before.changedAt : now });
    }
  }

  /** What the previous run left: its ballots bind this one, and its lease is like another's. */
  #takeOwn(seen: Seen): void {
    const { slot, note, view = this.#own.view } = seen;
    if (this.#isKnown) return;
    this.#isKnown = true;
    if (slot === 'empty') return;
    this.#own = { ...this.#own, view, viewCopy: view, ...(note === undefined ? {} : { newest: note }) };
    this.#seen.set(this.#options.self, seen);
    if (slot === 'torn') return;
    const { promised, accepted, members, base, sequence } = slot;
    this.#own = { ...this.#own, promised, accepted, members, base, sequence };
  }

  /** All slots have been read. */
  #after(now: number): readonly DiskEffect[] {
    const view = this.#claimant;
    if (view === undefined) {
      this.#step = 'look';
      return this.#rest(now, DISK_INTERVAL_MS);
    }
    const isBeaten = this.#highestPromise() > this.#own.promised;
    switch (this.#step) {
      case 'look':
        return this.#consider(view, now);
      case 'promise':
        if (isBeaten) return this.#rest(now, this.#retryMs);
        if (this.#liveLease() !== undefined || !mayKnowNewest(this.#newest, view))
          return this.#rest(now, DISK_INTERVAL_MS);
        return this.#renumbering(view, now) ?? this.#accept(view, now);
      case 'accept':
        // A slot that cannot be read may hold a higher ballot, whose owner has not seen that this view takes the vote.
        if (isBeaten || (this.#isTorn && !this.#holds) || !sameView(this.#own.view, view.view))
          return this.#rest(now, this.#retryMs);
        return this.#hold(view, now);
      case 'renew':
        // Another view asks, and has respected this lease so far. It is kept under a ballot above that view's.
        if (isBeaten) return this.#promise();
        if (!sameView(this.#own.view, view.view)) return this.#rest(now, 0);
        return this.#hold(view, now);
      case 'note':
        return this.#rest(now, 0); // further members may have stored the CIB meanwhile
    }
  }

  /** The note that counts, of all that are on the disk. */
  get #lastNote(): NewestNote | undefined {
    const notes = [this.#own.newest, ...[...this.#seen.values()].map(({ note }) => note)];
    return notes.reduce((best, note) => (note !== undefined && isLater(note, best) ? note : best), undefined);
  }

  get #newest(): Newest {
    const note = this.#lastNote;
    if (note === undefined) return {};
    return { newestOn: note.nodes, ...(note.since === undefined ? {} : { newestSince: note.since }) };
  }

  /** What a slot must say so that this is the note that counts. */
  #noting(newest: Newest, ballot: number): Pick<Slot, 'newest'> {
    const { newestOn: nodes, newestSince: since } = newest;
    const before = this.#lastNote;
    if (nodes === undefined) return {};
    // Written again where another's slot has it, since that may be torn at the next power cut.
    if (before !== undefined && isSameNewest(this.#newest, newest)) return { newest: before };
    return { newest: { number: (before?.number ?? 0) + 1, ballot, nodes, ...(since === undefined ? {} : { since }) } };
  }

  /** Whether to ask for the vote, after a look. */
  #consider(view: WitnessView, now: number): readonly DiskEffect[] {
    const newest = newestWithout(this.#newest, view);
    if (newest !== undefined) return this.#renumbering(view, now) ?? this.#note(newest);
    const startAfter = view.isNeeded ? startAfterMs(view, this.#options.device) : undefined;
    if (startAfter === undefined || this.#liveLease() !== undefined || !mayKnowNewest(this.#newest, view))
      return this.#rest(now, DISK_INTERVAL_MS);
    const startAt = this.#viewSince + startAfter;
    return this.#renumbering(view, now) ?? (now < startAt ? this.#rest(now, startAt - now) : this.#promise());
  }

  /** Undefined: the view's number is above that of all others that have had the vote, or it has the vote itself. */
  #renumbering(view: WitnessView, now: number): readonly DiskEffect[] | undefined {
    const granted = [this.#own.view, ...[...this.#seen.values()].map((seen) => seen.view)];
    const mustExceed = this.#isHeldBy(view, now) ? undefined : numberToExceed(view.view, granted, this.#newest);
    if (mustExceed === undefined) return undefined;
    this.#lookIn(now, DISK_INTERVAL_MS);
    return [renumbering(view, mustExceed)];
  }

  #note(newest: Newest): readonly DiskEffect[] {
    this.#isBusy = true;
    this.#step = 'note';
    return this.#write({ ...this.#own, ...this.#noting(newest, this.#own.accepted) });
  }

  #promise(): readonly DiskEffect[] {
    this.#isBusy = true;
    this.#step = 'promise';
    const round = Math.floor(Math.max(this.#own.promised, this.#highestPromise()) / 65_536) + 1;
    return this.#write({ ...this.#own, promised: round * 65_536 + this.#options.self });
  }

  #accept(view: WitnessView, now: number): readonly DiskEffect[] {
    this.#isBusy = true;
    this.#began = now;
    this.#step = 'accept';
    const { members, base } = view;
    const { generation, revision } = base;
    const { promised, sequence } = this.#own;
    const accepted = {
      accepted: promised,
      view: view.view,
      viewCopy: view.view,
      members,
      base: { generation, revision },
    };
    const noted = this.#noting(newestWith(this.#newest, view), promised);
    return this.#write({ ...this.#own, ...accepted, ...noted, sequence: (sequence + 1) >>> 0 });
  }

  #hold(view: WitnessView, now: number): readonly DiskEffect[] {
    const before = this.#held;
    const isMoved = before !== undefined && !sameView(before.view.view, view.view);
    // Members that stayed in the view before may count on its lease until it ends.
    const left = isMoved ? Math.max(0, before.until - now) : 0;
    this.#held = { view, until: this.#began + DISK_LEASE_MS };
    const exclusiveAfterMs = left === 0 ? 0 : Math.ceil(left * CLOCK_MARGIN);
    const verdict = verdictFor(view, 'grant', `the disk's vote is held for view ${view.view.number}`);
    const noted = this.#newest;
    const isNoted = isNotedAlone(noted, view);
    // There may be more to note than when the disk began its work.
    this.#lookAt = hasMoreToNote(noted, view) ? now : this.#began + DISK_INTERVAL_MS;
    return [{ ...verdict, leaseUntil: this.#held.until, exclusiveAfterMs, isNoted }];
  }

  #lookIn(now: number, waitMs: number): void {
    this.#step = 'look';
    this.#isBusy = false;
    this.#lookAt = now + waitMs;
  }

  /** Nothing more to do before `waitMs` have passed; what is known now is told. */
  #rest(now: number, waitMs: number): readonly DiskEffect[] {
    this.#lookIn(now, waitMs);
    const view = this.#claimant;
    if (view === undefined || this.#isHeldBy(view, now)) return [];
    if (this.#problem !== undefined) return [verdictFor(view, 'wait', `the disk does not answer: ${this.#problem}`)];
    if (!view.isNeeded) return [verdictFor(view, 'wait', notNeeded)];
    const live = this.#liveLease();
    if (live === 'torn')
      return [verdictFor(view, 'wait', 'a slot on the disk is torn; whose vote it was may still count')];
    if (live !== undefined) {
      const reason = `the disk's vote is held for view ${live.view.number} of nodes ${live.members.join(', ')}`;
      return [verdictFor(view, 'deny', reason)];
    }
    if (startAfterMs(view, this.#options.device) === undefined)
      return [verdictFor(view, 'deny', 'fewer than half of the votes are here')];
    if (!mayKnowNewest(this.#newest, view)) return [lacksNewest(view, this.#newest)];
    return [verdictFor(view, 'wait', 'asking for the vote of the disk')];
  }

  #highestPromise(): number {
    let highest = 0;
    for (const [node, { slot }] of this.#seen) {
      if (node !== this.#options.self && typeof slot === 'object') highest = Math.max(highest, slot.promised);
    }
    return highest;
  }

  /**
   * The lease of this run is valid now. Then no other view has the vote, whatever slots say: a write that came late
   * through a path that hung may look newer than it is.
   */
  get #holds(): boolean {
    return this.#held !== undefined && this.#held.until > this.#now;
  }

  /** A slot cannot be read, and has not been so for long enough: its lease may still count. */
  get #isTorn(): boolean {
    return [...this.#seen.values()].some((seen) => seen.slot === 'torn' && !this.#isStill(seen));
  }

  #isStill({ changedAt }: Seen): boolean {
    return this.#began - changedAt >= DISK_LEASE_MS * CLOCK_MARGIN;
  }

  /** The lease of another view, or of the previous run, that may still count at the beginning of this walk. */
  #liveLease(): Slot | 'torn' | undefined {
    if (this.#holds) return undefined;
    if (this.#isTorn) return 'torn';
    let newest: Seen | undefined;
    for (const seen of this.#seen.values()) {
      if (typeof seen.slot !== 'object' || seen.slot.accepted === 0) continue;
      if (newest === undefined || seen.slot.accepted > (newest.slot as Slot).accepted) newest = seen;
    }
    if (newest === undefined || this.#isStill(newest)) return undefined;
    return newest.slot as Slot;
  }
}

const isLater = (note: NewestNote, than: NewestNote | undefined): boolean =>
  than === undefined || note.number > than.number || (note.number === than.number && note.ballot > than.ballot);
