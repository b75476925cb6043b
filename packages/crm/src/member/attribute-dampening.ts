/**
 * Delays the attribute updates that this node's clients send with a dampening delay, such as ping results.
 *
 * The first value that differs from the published one sets a deadline, which later updates never postpone. The latest
 * value is published at that deadline, unless the attribute has returned to its published value in the meantime.
 *
 * Nodes notice a common fault at slightly different times. When one publishes a dampened attribute, the others therefore
 * publish their pending values of it too, so that resources do not move to a node that is about to report the same.
 */
import { type Instant, later } from '@systole/kernel';
import type { CrmContext } from '../contract/crm-context.ts';
import type { Attributes } from '../contract/messages.ts';
import { attributeKey, nodeState, targetIncarnation, transientAttributes } from '../status/node-state.ts';

interface Update {
  readonly node: string;
  readonly name: string;
  /** Null deletes the attribute. */
  readonly value: string | null;
}

interface Pending extends Update {
  readonly deadline: Instant;
  /** A node that has restarted must not get a value from before its restart. */
  readonly incarnation: number;
}

const timerPrefix = 'crm.dampen.';
const timerMaxMs = 2 ** 31 - 1;

/** Limits the memory that clients can take. It allows ten pending attributes for each of 1000 remote nodes. */
export const dampenedMax = 10_000;

export class AttributeDampening {
  readonly #context: CrmContext;
  readonly #pending = new Map<string, Pending>();
  /** Published values that have not reached the CIB yet, by message id. */
  readonly #inFlight = new Map<number, Update>();

  constructor(context: CrmContext) {
    this.#context = context;
  }

  /** The latest values of a node's attributes that are not in the CIB yet. */
  valuesOf(node: string): ReadonlyMap<string, string | null> {
    const updates = [...this.#inFlight.values(), ...this.#pending.values().filter((one) => this.#isValid(one))];
    return new Map(updates.filter((one) => one.node === node).map(({ name, value }) => [name, value]));
  }

  /** Returns false, and changes nothing, if too many values are pending. */
  update(node: string, values: Attributes['values'], delayMs: number): boolean {
    const added = Object.keys(values).filter((name) => !this.#pending.has(attributeKey(node, name)));
    if (this.#pending.size + added.length > dampenedMax) return false;
    for (const [name, value] of Object.entries(values)) {
      if (value === this.#published(node, name)) this.cancel(node, [name]);
      else this.#delay({ node, name, value }, Math.min(delayMs, timerMaxMs));
    }
    return true;
  }

  cancel(node: string, names: readonly string[]): void {
    for (const key of names.map((name) => attributeKey(node, name)))
      if (this.#pending.delete(key)) this.#context.emit({ type: 'stopTimer', id: timerPrefix + key });
  }

  /** Handles an update from any member. `messageId` is set if this node sent it. */
  delivered({ node, values, isDampened }: Attributes, messageId: number | undefined): void {
    if (messageId !== undefined) {
      this.#inFlight.delete(messageId);
      return;
    }
    this.cancel(node, Object.keys(values));
    if (isDampened === true) for (const name of Object.keys(values)) this.#publish(name, {});
  }

  /** Returns true if the timer belongs to a pending value. */
  timerExpired(id: string): boolean {
    if (!id.startsWith(timerPrefix)) return false;
    const due = this.#pending.get(id.slice(timerPrefix.length));
    if (due === undefined) return true;
    if (this.#isValid(due)) this.#publish(due.name, { isDampened: true });
    else this.cancel(due.node, [due.name]);
    return true;
  }

  #delay(update: Update, delayMs: number): void {
    const key = attributeKey(update.node, update.name);
    const earlier = this.#pending.get(key);
    const deadline = later(this.#context.now, delayMs);
    if (earlier !== undefined && this.#isValid(earlier) && earlier.deadline <= deadline) {
      this.#pending.set(key, { ...earlier, ...update });
      return;
    }
    this.#pending.set(key, { ...update, deadline, incarnation: targetIncarnation(this.#context.cib(), update.node) });
    this.#context.emit({ type: 'startTimer', id: timerPrefix + key, delayMs });
  }

  /** Publishes the pending values of one attribute, for all nodes. */
  #publish(name: string, flags: Pick<Attributes, 'isDampened'>): void {
    for (const pending of this.#pending.values().filter((one) => one.name === name && this.#isValid(one))) {
      const { node, value } = pending;
      this.cancel(node, [name]);
      this.#inFlight.set(
        this.#context.post({ type: 'attributes', node, values: { [name]: value }, ...flags }),
        pending,
      );
    }
  }

  #published(node: string, name: string): string | null {
    const sent = [...this.#inFlight.values()].findLast((one) => one.node === node && one.name === name);
    if (sent !== undefined) return sent.value;
    return transientAttributes(nodeState(this.#context.cib(), node)).get(name) ?? null;
  }

  #isValid({ node, incarnation }: Pending): boolean {
    return incarnation === targetIncarnation(this.#context.cib(), node);
  }
}
