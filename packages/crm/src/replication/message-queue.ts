/**
 * Messages on their way into the agreed order. Whatever a view did not deliver is sent again, in its original order, as soon as
 * the next view is agreed; orders of a DC are not, because the next transition decides again.
 *
 * The installation of a view is enough to know what the previous one did not deliver. Messaging runs in another thread, so its
 * rejections can arrive after the next view is already in use; nothing waits for them.
 */
import type { StepContext } from '@systole/kernel';
import type { CrmEffect } from '../context/contract.ts';
import type { ControllerMessage } from '../context/messages.ts';
import { report } from '../context/reports.ts';

type Send = Extract<CrmEffect, { type: 'send' }>;

interface QueuedMessage {
  readonly id: number;
  readonly service: Send['service'];
  readonly message: ControllerMessage;
  /** It was sent in an earlier view: members on the other side of a partition may have applied it. */
  readonly wasSent: boolean;
}

/**
 * Messages wait here only while a view is not agreed, and there is at most one for each operation or client request. The bound
 * is far above that: it only limits the memory that a bug can take.
 */
export const queuedMessagesMax = 65_536;

/** Messages that belong to one view or one transition: they are not sent again in the next. */
const isOfItsView = (type: ControllerMessage['type']): boolean =>
  type === 'hello' ||
  type === 'state' ||
  type === 'statePart' ||
  type === 'settled' ||
  type === 'outages' ||
  type === 'perform' ||
  type === 'join';

/**
 * An acknowledged change must be on the disks of a quorum. The status need not be: after a restart the members send it anew.
 * What a remote node is told, and tells, all members have before anyone acts on it: its holder may be lost, and the node
 * goes on. (What a member alone knows of itself is lost with it, since it is fenced.)
 */
const serviceOf = (message: ControllerMessage): Send['service'] => {
  if (message.type === 'gaveWay' || message.type === 'change') return 'durable';
  const isForRemote = message.type === 'perform' && message.action.via !== undefined;
  return isForRemote || message.type === 'relayed' ? 'safe' : 'agreed';
};

export class MessageQueue {
  readonly #context: StepContext<CrmEffect>;
  #nextId = 1;
  readonly #waiting: QueuedMessage[] = [];
  readonly #sent = new Map<number, QueuedMessage>();
  /** Sent and undelivered, but no longer wanted: they are not sent again. */
  readonly #withdrawn = new Set<number>();
  #isOpen = false;
  #isQuorate = false;

  constructor(context: StepContext<CrmEffect>) {
    this.#context = context;
  }

  get waitingCount(): number {
    return this.#waiting.length;
  }

  /** Sends, or keeps until the queue opens. `isUrgent`: sent whatever the queue's state. Returns the message's id. */
  post(message: ControllerMessage, isUrgent = false): number {
    const queued = { id: this.#nextId++, service: serviceOf(message), message, wasSent: false };
    if (isUrgent || this.#mayLeave(queued)) this.#send(queued);
    else this.#keep(queued);
    return queued.id;
  }

  /** From now on messages leave at once, those that waited first. */
  open(): void {
    this.#isOpen = true;
    this.#flush();
  }

  /** The view ends: nothing leaves until the next one is agreed, and nothing durable until it holds quorum. */
  close(): void {
    this.#isOpen = false;
    this.#isQuorate = false;
  }

  /**
   * Durable messages leave only while this node holds quorum: so an entry on a disk proves that its view was quorate, and
   * a partition without quorum cannot make its CIB look newer. (Simulator, seed 280: a node that was cut off and fenced
   * came back with such an entry, and the cluster took its old CIB over.)
   */
  quorum(isHeld: boolean): void {
    this.#isQuorate = isHeld;
    if (isHeld && this.#isOpen) this.#flush();
  }

  #mayLeave({ service }: QueuedMessage): boolean {
    return this.#isOpen && (service !== 'durable' || this.#isQuorate);
  }

  #flush(): void {
    for (const queued of this.#waiting.splice(0).toSorted((a, b) => a.id - b.id)) {
      if (this.#mayLeave(queued)) this.#send(queued);
      else this.#waiting.push(queued);
    }
  }

  delivered(id: number): void {
    this.#sent.delete(id);
    this.#withdrawn.delete(id);
  }

  /** Ids of the messages that were sent and are not delivered yet, oldest first. */
  get undelivered(): readonly number[] {
    return [...this.#sent.keys()];
  }

  /** Returns the message if its sender must be notified. One that will be sent again is kept here and not returned. */
  rejected(id: number, mayRetry: boolean): ControllerMessage | undefined {
    const queued = this.#sent.get(id);
    if (queued === undefined) return undefined;
    this.#sent.delete(id);
    if (this.#withdrawn.delete(id)) return undefined;
    if (!mayRetry || isOfItsView(queued.message.type)) return queued.message;
    this.#keep({ ...queued, wasSent: true });
    return undefined;
  }

  /** Whether a message has left this node, in this view or an earlier one. */
  wasSent(id: number): boolean {
    return this.#waiting.find((queued) => queued.id === id)?.wasSent ?? true;
  }

  /** The message is never sent, or sent again, from now on. False if it is in flight and may still be delivered. */
  withdraw(id: number): boolean {
    const index = this.#waiting.findIndex((queued) => queued.id === id);
    if (index >= 0) this.#waiting.splice(index, 1);
    else if (this.#sent.has(id)) this.#withdrawn.add(id);
    return index >= 0;
  }

  /** Messages that were delivered, but to a replica that could not apply them yet. */
  again(id: number, message: ControllerMessage): void {
    if (!isOfItsView(message.type)) this.#keep({ id, service: serviceOf(message), message, wasSent: true });
  }

  #keep(queued: QueuedMessage): void {
    if (this.#waiting.length < queuedMessagesMax) this.#waiting.push(queued);
    else {
      const text = `dropped a ${queued.message.type} message: ${queuedMessagesMax} messages are waiting for the membership`;
      this.#context.emit(report('error', 'message.dropped', text, {}));
    }
  }

  #send(queued: QueuedMessage): void {
    this.#sent.set(queued.id, queued);
    this.#context.emit({ type: 'send', messageId: queued.id, service: queued.service, message: queued.message });
  }
}
