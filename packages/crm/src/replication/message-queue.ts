/**
 * The queue of outgoing messages. Any message that a view did not deliver is sent again, in its original order, once
 * the next view is agreed. The DC's commands are not, because the next transition decides again.
 *
 * The installation of a view is enough to know what the previous one did not deliver. Messaging runs in another thread,
 * so its rejections can arrive after the next view is already in use; nothing waits for them.
 */
import { nodeFacts } from '@systole/cib';
import type { StepContext } from '@systole/kernel';
import type { CrmEffect } from '../contract/contract.ts';
import type { ControllerMessage } from '../contract/messages.ts';
import { report } from '../contract/reports.ts';

type Send = Extract<CrmEffect, { type: 'send' }>;

interface QueuedMessage {
  readonly id: number;
  readonly service: Send['service'];
  readonly message: ControllerMessage;
  /** The message was sent in an earlier view, so members on the other side of a partition may have applied it. */
  readonly wasSent: boolean;
}

/**
 * Messages wait here only while a view is not agreed, and there is at most one for each operation or client request. The bound
 * is far above that: it only limits the memory that a bug can take.
 */
export const queuedMessagesMax = 65_536;

/** Whether a message type belongs to one view or transition, and so is not resent in the next. */
const isOfItsView = (type: ControllerMessage['type']): boolean =>
  type === 'hello' ||
  type === 'state' ||
  type === 'statePart' ||
  type === 'settled' ||
  type === 'outages' ||
  type === 'perform' ||
  type === 'join';

/**
 * Chooses a message's delivery guarantee. An acknowledged change must be stored by a quorum. The status need not be,
 * because the members report it again after a restart. Traffic to and from a remote node must reach all members before
 * any acts on it, because the node keeps running if its holder is lost. So must the command for a live migration,
 * which continues if its source is cut off. What only a member knows about itself may be lost with it,
 * since it is then fenced. Its leases are the exception, because the others act on them before that.
 */
const serviceOf = (message: ControllerMessage): Send['service'] => {
  if (message.type === 'gaveWay' || message.type === 'change') return 'durable';
  if (message.type === 'perform')
    return message.action.via !== undefined || message.action.operation === 'migrate_to' ? 'safe' : 'agreed';
  if (message.type === 'attributes') return nodeFacts.leases.name in message.values ? 'safe' : 'agreed';
  return message.type === 'relayed' ? 'safe' : 'agreed';
};

export class MessageQueue {
  readonly #context: StepContext<CrmEffect>;
  #nextId = 1;
  readonly #waiting: QueuedMessage[] = [];
  readonly #sent = new Map<number, QueuedMessage>();
  /** Messages in flight that have been withdrawn, and are not resent. */
  readonly #withdrawn = new Set<number>();
  #isOpen = false;
  #isQuorate = false;

  constructor(context: StepContext<CrmEffect>) {
    this.#context = context;
  }

  get waitingCount(): number {
    return this.#waiting.length;
  }

  /** Sends a message, or queues it until the queue opens, and returns its id. An urgent message is sent regardless. */
  post(message: ControllerMessage, isUrgent = false): number {
    const queued = { id: this.#nextId++, service: serviceOf(message), message, wasSent: false };
    if (isUrgent || this.#mayLeave(queued)) this.#send(queued);
    else this.#keep(queued);
    return queued.id;
  }

  /** Opens the queue, and sends the waiting messages first. */
  open(): void {
    this.#isOpen = true;
    this.#flush();
  }

  /**
   * Closes the queue as the view ends. Nothing is sent until the next view is agreed, and nothing durable until it
   * holds quorum.
   */
  close(): void {
    this.#isOpen = false;
    this.#isQuorate = false;
  }

  /**
   * Durable messages are sent only while this node holds quorum. A stored entry therefore proves that its view was
   * quorate, and a partition without quorum cannot make its CIB look newer. Otherwise a fenced node could return with
   * such an entry, and the cluster would adopt its outdated CIB.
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

  /** Whether a command was sent that other members may have received, although it has not been delivered here. */
  get hasUndeliveredCommand(): boolean {
    return this.#sent.values().some(({ message }) => message.type === 'perform');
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

  /** Prevents a message from being sent or resent. Returns false if it is in flight and may still be delivered. */
  withdraw(id: number): boolean {
    const index = this.#waiting.findIndex((queued) => queued.id === id);
    if (index >= 0) this.#waiting.splice(index, 1);
    else if (this.#sent.has(id)) this.#withdrawn.add(id);
    return index >= 0;
  }

  /** Requeues a message that was delivered before agreement, and so was never applied. */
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
