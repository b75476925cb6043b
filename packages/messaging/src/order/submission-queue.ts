/**
 * The queue of locally submitted messages that have not been ordered yet in the current view.
 *
 * Each message is split into entries with consecutive local numbers, which are retained until they appear in the total
 * order. Retransmission is go-back-N with a single timer for the oldest entry; per-entry timers caused tail latencies
 * of seconds under loss. Messages still unordered when the view ends are rejected, never carried over, so the
 * application always knows their outcome.
 */
import type { NodeId } from '@systole/kernel';
import { entryHead, frameHead } from '../wire/codec-tables.ts';
import { type EngineContext, forever } from '../context/engine-context.ts';
import type { FragmentSizes } from './fragment-size.ts';
import type { Entry, EntryKind, Service } from '../wire/frames.ts';
import {
  messageBytesCeiling,
  outOfOrderBytes,
  outOfOrderEntries,
  pendingBytes,
  pendingEntries,
  resendEntries,
} from '../wire/limits.ts';
import type { Outbox } from '../transport/outbox.ts';
import type { Handle, RejectionReason } from '../context/contract.ts';
import type { ViewTag } from '../view/view.ts';

const rtoStart = 20;
const rtoFloor = 5;
const rtoCeiling = 200;
/** Minimum interval between two retransmissions triggered by gap reports. */
const gapAnswerMs = 2;
/** Limits on entries and bytes in flight, kept within the sequencer's out-of-order buffer. */
const flightEntries = outOfOrderEntries - 64;
const flightBytes = outOfOrderBytes - 16 * 1024;

interface Waiting {
  readonly entry: Entry;
  readonly handle: Handle | undefined;
  readonly messageBytes: number;
  sentAt: number;
  repeated: boolean;
}

export class SubmissionQueue {
  readonly #context: EngineContext;
  readonly #outbox: Outbox;
  readonly #view: ViewTag;
  readonly #sequencer: NodeId;
  /** Unordered entries, oldest first from `#head`. The first `#sent` of them are in flight. */
  #queue: Waiting[] = [];
  #head = 0;
  #sent = 0;
  #flightBytes = 0;
  #nextLocal = 1;
  /** Messages that are ordered but not yet delivered: local number of the last fragment → handle. */
  readonly #ordered = new Map<number, Handle>();
  #seenLocal = 0;
  #messages = 0;
  #bytes = 0;
  #wasFull = false;
  #rto = rtoStart;
  #srtt: number | undefined;
  #lastGapAnswer = -1;

  constructor(context: EngineContext, outbox: Outbox, view: ViewTag, sequencer: NodeId) {
    this.#context = context;
    this.#outbox = outbox;
    this.#view = view;
    this.#sequencer = sequencer;
  }

  get pending(): { entries: number; bytes: number } {
    return { entries: this.#queue.length - this.#head, bytes: this.#bytes };
  }

  /** Queues a message, or returns the reason for rejecting it. */
  submit(
    service: Service,
    body: Uint8Array,
    handle: Handle | undefined,
    kind: EntryKind,
    { wholeBytes, partBytes }: FragmentSizes,
  ): RejectionReason | undefined {
    if (body.length > Math.min(this.#context.configuration.messageBytesMax, messageBytesCeiling)) return 'tooLarge';
    if (kind === 'application' && this.#messages > 0) {
      if (this.#messages >= pendingEntries || this.#bytes + body.length > pendingBytes) {
        this.#wasFull = true;
        return 'queueFull';
      }
    }
    this.#messages += 1;
    this.#bytes += body.length;
    const fragmentBytes = body.length <= wholeBytes ? wholeBytes : partBytes;
    let at = 0;
    do {
      const end = Math.min(at + fragmentBytes, body.length);
      const last = end === body.length;
      this.#queue.push({
        entry: { local: this.#nextLocal, service, kind, first: at === 0, last, bytes: body.subarray(at, end) },
        handle: last ? handle : undefined,
        messageBytes: body.length,
        sentAt: forever,
        repeated: false,
      });
      this.#nextLocal += 1;
      at = end;
    } while (at < body.length);
    return undefined;
  }

  /** Returns the unsent entries that fit the in-flight limits, and marks them as sent. */
  takeUnsent(): Entry[] {
    const entries: Entry[] = [];
    while (this.#head + this.#sent < this.#queue.length && this.#sent < flightEntries) {
      const waiting = this.#queue[this.#head + this.#sent] as Waiting;
      if (this.#sent > 0 && this.#flightBytes + waiting.entry.bytes.length > flightBytes) break;
      waiting.sentAt = this.#context.now;
      this.#flightBytes += waiting.entry.bytes.length;
      this.#sent += 1;
      entries.push(waiting.entry);
    }
    return entries;
  }

  /**
   * Sends new entries, and retransmits if the oldest has timed out. `budget` is the space for frames in one datagram.
   */
  flush(budget: number): void {
    this.#send(this.takeUnsent(), budget, false);
    const oldest = this.#queue[this.#head];
    if (this.#sent > 0 && oldest !== undefined && this.#context.now - oldest.sentAt >= this.#rto) {
      this.#rto = Math.min(rtoCeiling, Math.ceil(this.#rto * 1.5));
      this.#outbox.sentAgain(this.#sequencer);
      this.#resend(budget);
    }
  }

  /** Handles a report that the sequencer is missing local number `next`. */
  gap(next: number, budget: number): void {
    if (this.#context.now - this.#lastGapAnswer < gapAnswerMs) return;
    const oldest = this.#queue[this.#head];
    if (oldest === undefined || this.#sent === 0 || next < oldest.entry.local) return;
    this.#lastGapAnswer = this.#context.now;
    this.#resend(budget, next - oldest.entry.local);
  }

  #resend(budget: number, skip = 0): void {
    const entries: Entry[] = [];
    for (let index = skip; index < this.#sent && entries.length < resendEntries; index++) {
      const waiting = this.#queue[this.#head + index] as Waiting;
      waiting.sentAt = this.#context.now;
      waiting.repeated = true;
      entries.push(waiting.entry);
    }
    const oldest = this.#queue[this.#head];
    if (oldest !== undefined) oldest.sentAt = this.#context.now;
    this.#context.counters.submissionsRepeated += entries.length;
    this.#send(entries, budget, true);
  }

  #send(entries: readonly Entry[], budget: number, isRepetition: boolean): void {
    let start = 0;
    while (start < entries.length) {
      let size = frameHead + 12;
      let end = start;
      while (end < entries.length) {
        const next = entryHead + (entries[end] as Entry).bytes.length;
        if (end > start && size + next > budget) break;
        size += next;
        end += 1;
      }
      const frame = { type: 'submission', view: this.#view, entries: entries.slice(start, end) } as const;
      if (isRepetition) this.#outbox.toNodeEverywhere(this.#sequencer, frame);
      else this.#outbox.toNode(this.#sequencer, frame);
      start = end;
    }
  }

  /**
   * Records that local entry `local` has been ordered. Ordering is FIFO per origin, so all earlier entries have been
   * too.
   */
  seen(local: number): void {
    if (local <= this.#seenLocal) return;
    this.#seenLocal = local;
    this.#rto =
      this.#srtt === undefined ? rtoStart : Math.min(rtoCeiling, Math.max(rtoFloor, Math.ceil(4 * this.#srtt)));
    for (;;) {
      const waiting = this.#queue[this.#head];
      if (waiting === undefined || waiting.entry.local > local) break;
      if (!waiting.repeated && waiting.sentAt !== forever) {
        const sample = this.#context.now - waiting.sentAt;
        this.#srtt = this.#srtt === undefined ? sample : this.#srtt + (sample - this.#srtt) / 8;
      }
      this.#head += 1;
      if (this.#sent > 0) {
        this.#sent -= 1;
        this.#flightBytes -= waiting.entry.bytes.length;
      }
      if (waiting.entry.last) {
        this.#messages -= 1;
        this.#bytes -= waiting.messageBytes;
        if (waiting.handle !== undefined) this.#ordered.set(waiting.entry.local, waiting.handle);
      }
    }
    // The sequencer is making progress, so do not let the next entry time out immediately.
    const oldest = this.#queue[this.#head];
    if (oldest !== undefined && oldest.sentAt !== forever)
      oldest.sentAt = Math.max(oldest.sentAt, this.#context.now - this.#rto + 2);
    if (this.#head > 1024 && this.#head * 2 > this.#queue.length) {
      this.#queue = this.#queue.slice(this.#head);
      this.#head = 0;
    }
    if (this.#wasFull && this.#messages <= pendingEntries / 2 && this.#bytes <= pendingBytes / 2) {
      this.#wasFull = false;
      this.#context.emit({ type: 'drained' });
    }
  }

  /** Removes and returns the handle of the message whose last fragment has this local number. */
  delivered(local: number): Handle | undefined {
    const handle = this.#ordered.get(local);
    this.#ordered.delete(local);
    return handle;
  }

  /** Rejects all undelivered messages when the view ends. */
  end(): void {
    for (const handle of this.#ordered.values()) this.#reject(handle);
    for (const { handle } of this.#queue.slice(this.#head)) if (handle !== undefined) this.#reject(handle);
    if (this.#wasFull) this.#context.emit({ type: 'drained' });
    this.#queue = [];
    this.#head = 0;
    this.#sent = 0;
    this.#ordered.clear();
  }

  #reject(handle: Handle): void {
    this.#context.counters.messagesRejected += 1;
    this.#context.emit({ type: 'rejected', handle, reason: 'viewEnded' });
  }

  nextDeadline(): number {
    const oldest = this.#queue[this.#head];
    if (oldest === undefined) return forever;
    if (this.#sent === 0 || oldest.sentAt === forever) return this.#context.now;
    return oldest.sentAt + this.#rto;
  }
}
