/**
 * Watches one fencing disk for this node. It allocates the node's slot, polls the mailbox, obeys a reset message
 * immediately, and records whether the node has a watchdog. Like those in `procedures.ts`, it performs no I/O: the
 * caller opens the disk and pauses between rounds.
 */
import { actionFor, actionAtStart } from './mailbox-action.ts';
import { defaultDiskTimes, type DiskHeader, type MailboxContent, type WatcherNote } from './layout.ts';
import { clearedMailbox, mailboxAfterBoot } from './reset-confirmation.ts';
import {
  DiskError,
  type DiskProcedure,
  checkMailbox,
  noteWatcher,
  readHeader,
  takeSlot,
  type TakenSlot,
  writeMailbox,
} from './procedures.ts';

export type WatcherEvent =
  /** The disk is now being watched: the slot is allocated, and any old message has been handled. */
  | { readonly type: 'ready'; readonly header: DiskHeader; readonly slot: number }
  | { readonly type: 'looked'; readonly begunAtMs: number }
  | { readonly type: 'noted'; readonly note: WatcherNote; readonly uuid: string }
  /** The disk with this `uuid` has been reinitialised, which erased this node's note. */
  | { readonly type: 'remade'; readonly uuid: string }
  /** The disk is currently unusable, and the watcher keeps retrying. A `remark` is only informational. */
  | { readonly type: 'problem'; readonly text: string }
  | { readonly type: 'remark'; readonly text: string }
  | { readonly type: 'refused'; readonly reason: string }
  | { readonly type: 'leave'; readonly from: string }
  /** A reset was triggered. If it failed, `problem` gives the reason, and only the watchdog remains. */
  | { readonly type: 'resetting'; readonly how: string; readonly from: string; readonly problem?: string };

/** A note to write as soon as possible, provided that the disk still has this `uuid`. The latest request wins. */
export interface WantedNote {
  readonly note: WatcherNote;
  readonly uuid: string;
}

export interface WatcherOptions {
  readonly node: string;
  /** Whether the machine has rebooted since the daemon's previous run. */
  readonly hasBooted: boolean;
  readonly start: 'always' | 'clean';
  readonly nowMs: () => number;
  /** Resets this machine immediately. @returns the reason if that failed. */
  readonly reset: (how: 'reset' | 'off' | 'crashdump', from: string) => string | undefined;
  readonly report: (event: WatcherEvent) => void;
}

interface Place {
  readonly header: DiskHeader;
  readonly mine: TakenSlot;
}

/** How long startup waits for the first poll of each disk, in case one appears late. The node then joins regardless. */
export const firstPollMs = 5000;

/** Minimum poll interval. A header with an interval of 0 would otherwise cause a busy loop. */
const loopMinMs = 100;

export class Watcher {
  readonly #options: WatcherOptions;
  #place: Place | undefined;
  #wanted: WantedNote | undefined;
  #written: WatcherNote | undefined;
  readonly #beganAtMs: number;
  /** Whether the disk has been opened before. From then on, any reset message is meant for this incarnation. */
  #hasStarted = false;
  #problem = '';
  /** A reset has been triggered, so watching is over. */
  isOver = false;

  constructor(options: WatcherOptions) {
    this.#options = options;
    this.#beganAtMs = options.nowMs();
  }

  note(wanted: WantedNote): void {
    this.#wanted = wanted;
  }

  /** The delay before the next round. */
  get pauseMs(): number {
    return Math.max(loopMinMs, (this.#place?.header.loopS ?? defaultDiskTimes.loopS) * 1000);
  }

  /** Runs one round. Returns false if the disk must be reopened before the next. */
  *round(): DiskProcedure<boolean> {
    try {
      this.#place ??= yield* this.#open();
      if (this.#place !== undefined) yield* this.#look(this.#place);
      this.#problem = '';
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      this.complain(error);
      if (this.#place !== undefined && (yield* isRemade(this.#place.header)))
        this.#options.report({ type: 'remade', uuid: this.#place.header.uuid });
      this.#place = undefined;
    }
    return this.#place !== undefined;
  }

  /** Reports a problem once instead of in every round. */
  complain({ message }: DiskError): void {
    if (message !== this.#problem) this.#options.report({ type: 'problem', text: message });
    this.#problem = message;
  }

  *#open(): DiskProcedure<Place | undefined> {
    const { node, hasBooted, start, nowMs, report } = this.#options;
    const { header, taken } = yield* takeSlot(node);
    // A cleared mailbox with our signature proves to the sender that this node was down after its message. Sign only
    // after a reboot: not after a mere daemon restart or when a disk returns, and not on a disk that was absent when
    // the node joined, because the message may concern resources started since then.
    const isLate = nowMs() - this.#beganAtMs >= firstPollMs;
    const isAfterBoot = hasBooted && !this.#hasStarted && !isLate;
    const found = actionAtStart(taken.letter, { hasBooted: isAfterBoot, start });
    if (found.type === 'refuse') {
      report({ type: 'refused', reason: found.reason });
      return undefined;
    }
    if (found.type === 'reset') this.#reset(found.how, found.from);
    if (found.type === 'clear' || found.type === 'leave' || !this.#hasStarted)
      yield* writeMailbox(header, taken.slot, isAfterBoot ? mailboxAfterBoot(node) : clearedMailbox);
    this.#hasStarted = true;
    this.#written = undefined;
    report({ type: 'ready', header, slot: taken.slot });
    return { header, mine: taken };
  }

  #reset(how: 'reset' | 'off' | 'crashdump', from: string): void {
    const problem = this.#options.reset(how, from);
    this.isOver = true;
    this.#options.report({ type: 'resetting', how, from, ...(problem === undefined ? {} : { problem }) });
  }

  *#look(place: Place): DiskProcedure<void> {
    const { nowMs, report } = this.#options;
    const { header, mine } = place;
    const begunAtMs = nowMs();
    yield* this.#answer(place, yield* checkMailbox(header, mine));
    report({ type: 'looked', begunAtMs });
    if (this.#wanted === undefined || this.isOver || this.#wanted.uuid !== header.uuid) return;
    const { note, uuid } = this.#wanted;
    if (JSON.stringify(note) === JSON.stringify(this.#written)) return;
    yield* noteWatcher(header, mine, note);
    this.#written = note;
    // A sender that wrote its message before this note relied on the previous note, so check the mailbox again.
    yield* this.#answer(place, yield* checkMailbox(header, mine));
    report({ type: 'noted', note, uuid });
  }

  *#answer({ header, mine }: Place, mailbox: MailboxContent | undefined): DiskProcedure<void> {
    const { report } = this.#options;
    const found = actionFor(mailbox);
    switch (found.type) {
      case 'nothing':
        break;
      case 'reset':
        this.#reset(found.how, found.from);
        break;
      case 'leave':
        report({ type: 'leave', from: found.from });
        break;
      case 'clear':
        yield* writeMailbox(header, mine.slot, clearedMailbox);
        report({ type: 'remark', text: found.reason });
        break;
    }
  }
}

/**
 * Whether the disk was reinitialised. Reads through the open file, because the path may now refer to a different disk.
 */
function* isRemade(header: DiskHeader): DiskProcedure<boolean> {
  try {
    return (yield* readHeader()).uuid !== header.uuid;
  } catch (error) {
    if (!(error instanceof DiskError)) throw error;
    return false;
  }
}
