/**
 * Tracks this node's messages until they are delivered: their destinations, their handles in messaging, and what
 * happens to them when a view ends.
 *
 * Backpressure: messaging is handed only as much as it is sure to accept. The rest waits here, in order, and follows as
 * earlier messages are delivered. The fencer's messages have their own backlog and a reserved share, so they never wait
 * behind the others.
 *
 * When a view ends, the controller resends what it still needs. The fencer is unaware of views, so its messages wait
 * here for the next one. Key rotation messages are dropped, because each view starts that exchange again.
 */
import type { QueueUsage } from '@systole/kernel';
import { type EngineInput, pendingBytes, pendingEntries } from '@systole/messaging';

const destinations = ['crm', 'stonith', 'keys', 'files', 'gathering', 'locks', 'connections'] as const;

export interface Envelope {
  readonly to: (typeof destinations)[number];
  /** The addressee, if there is only one. All members still receive the message. */
  readonly node?: string;
  readonly message: unknown;
}

export interface Submission {
  readonly envelope: Envelope;
  readonly service: 'agreed' | 'safe' | 'durable';
  /** The controller's id for the message. */
  readonly crmId?: number;
}

/** A submission and the input that hands it to messaging. */
export interface Submit {
  readonly submission: Submission;
  readonly input: Extract<EngineInput, { type: 'submit' }>;
  /** The only view in which the message may be sent. Undefined means any. */
  readonly view: number | undefined;
  /** The position among all submissions. Unlike the handle, it stays the same when the message is resent. */
  readonly order: number;
}

interface Window {
  readonly messages: number;
  readonly bytes: number;
}

/** How much may be in flight. Both stay below messaging's own limits, which also count its internal messages. */
export const ordinaryWindow: Window = { messages: pendingEntries / 2, bytes: pendingBytes / 2 };
const fencerWindow: Window = { messages: pendingEntries - 64, bytes: pendingBytes - 64 * 1024 };

/** Maximum number of queued fencer messages. The oldest are dropped first, since their requests have deadlines. */
export const waitingMax = 256;

/**
 * Each waiting message stands for an action, a result or a request that its sender already holds in memory, so the senders
 * bound the backlog. This is more than the probes of 3000 resources on 32 nodes; the simulator checks it.
 */
const backlogMax = 131_072;

export class Submissions {
  readonly #inFlight = new Map<number, Submit>();
  #inFlightBytes = 0;
  readonly #backlog: Submit[] = [];
  readonly #fencerBacklog: Submit[] = [];
  /**
   * What a rejected message is waiting for before it is resent. While there is no view, only the fencer's messages are
   * kept.
   */
  #waitsFor: 'room' | 'view' | undefined;
  #nextHandle = 1;

  add(submission: Submission, view?: number): void {
    const body = encoder.encode(JSON.stringify(submission.envelope));
    const input = { type: 'submit', handle: this.#nextHandle++, service: submission.service, body } as const;
    this.#backlogOf(submission).push({ submission, input, view, order: input.handle });
    if (this.#fencerBacklog.length > waitingMax) this.#fencerBacklog.shift();
  }

  /** Returns the messages that may be handed to messaging now, and counts them as in flight. */
  takeReady(): readonly Submit[] {
    if (this.#waitsFor === 'room') return [];
    if (this.#waitsFor === 'view') return this.#take(this.#backlog, ordinaryWindow);
    const ofFencer = this.#take(this.#fencerBacklog, fencerWindow);
    return this.#fencerBacklog.length > 0 ? ofFencer : [...ofFencer, ...this.#take(this.#backlog, ordinaryWindow)];
  }

  #take(backlog: Submit[], { messages, bytes }: Window): readonly Submit[] {
    let count = 0;
    for (const submit of backlog) {
      const { handle, body } = submit.input;
      const fits = this.#inFlight.size < messages && this.#inFlightBytes + body.length <= bytes;
      // A message that is larger than the window travels alone.
      if (!fits && this.#inFlight.size > 0) break;
      this.#inFlight.set(handle, submit);
      this.#inFlightBytes += body.length;
      count += 1;
    }
    return backlog.splice(0, count);
  }

  /** Removes a delivered or rejected message from those in flight. Returns its submission if it came from this node. */
  resolve(handle: number | undefined): Submit | undefined {
    const submit = handle === undefined ? undefined : this.#inFlight.get(handle);
    if (submit === undefined) return undefined;
    this.#inFlight.delete(submit.input.handle);
    this.#inFlightBytes -= submit.input.body.length;
    return submit;
  }

  /** Puts a rejected message back in its place. It is sent again after `resume`. */
  retryLater(submit: Submit, waitsFor: 'room' | 'view'): void {
    const backlog = this.#backlogOf(submit.submission);
    const later = backlog.findIndex(({ order }) => order > submit.order);
    const input = { ...submit.input, handle: this.#nextHandle++ };
    backlog.splice(later < 0 ? backlog.length : later, 0, { ...submit, input });
    if (this.#fencerBacklog.length > waitingMax) this.#fencerBacklog.shift();
    this.#waitsFor = waitsFor;
  }

  /** Call when messaging has room again or a new view is active. */
  resume(): void {
    this.#waitsFor = undefined;
  }

  /** Drops the queued messages of a view that has ended. The fencer's messages are kept. */
  viewEnded(): void {
    this.#backlog.length = 0;
  }

  get queueUsage(): readonly QueueUsage[] {
    return [
      { queue: 'messaging backlog', count: this.#backlog.length, max: backlogMax },
      { queue: 'fencer messages for the next view', count: this.#fencerBacklog.length, max: waitingMax },
    ];
  }

  #backlogOf({ envelope }: Submission): Submit[] {
    return envelope.to === 'stonith' ? this.#fencerBacklog : this.#backlog;
  }
}

const encoder = new TextEncoder();
const decoder = new TextDecoder();

/** Returns undefined if the body is not a valid envelope. */
export function readEnvelope(body: Uint8Array): Envelope | undefined {
  try {
    const envelope = JSON.parse(decoder.decode(body)) as Partial<Envelope> | null;
    const isOne = envelope !== null && destinations.some((to) => to === envelope.to) && 'message' in envelope;
    return isOne ? (envelope as Envelope) : undefined;
  } catch {
    return undefined;
  }
}
