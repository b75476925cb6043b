/**
 * One lockspace, as all members of the cluster have it: each of them makes the same steps in the same order.
 *
 *     all who may write ──► all have stopped ──► all start, with the new members
 *
 * The kernels keep the lock table among them. So they may not go on with others before each of them has stopped, and one that
 * does not answer may still write until it is proven to be off. Until then the lockspace is left as it is: whoever needs a
 * lock that the lost node may hold waits, and all others go on.
 */
import type { Holder, LockspaceRecord } from './contract.ts';

/** A change of the members that is under way. */
interface Change {
  readonly members: ReadonlyMap<string, Holder>;
  readonly stopped: Set<string>;
  /** Who of them has the tables of locks on parts of files. */
  readonly holding: Set<string>;
}

export type Step =
  /** All who take part must stop. */
  | { readonly type: 'begun'; readonly change: number }
  /** All have stopped. */
  | {
      readonly type: 'done';
      readonly members: ReadonlyMap<string, Holder>;
      readonly died: ReadonlyMap<string, Holder>;
      readonly holding: readonly string[];
    };

export class Lockspace {
  #change = 0;
  #begun = 0;
  #holders = new Map<string, Holder>();
  readonly #joining = new Map<string, Holder>();
  /** Its members were told different things: all start anew. */
  #isUneven = false;
  #next: Change | undefined;

  /** Brings together what members know. `isUneven`: their kernels have not all seen the same changes. */
  static agreed(records: readonly LockspaceRecord[], isUneven = false): Lockspace {
    const space = new Lockspace();
    const newest = records.reduce<LockspaceRecord | undefined>(
      (best, one) => (best === undefined || one.change > best.change ? one : best),
      undefined,
    );
    if (newest === undefined) return space;
    space.#change = newest.change;
    space.#begun = Math.max(...records.map(({ begun }) => begun));
    space.#isUneven = isUneven || space.#begun > space.#change;
    for (const [node, holder] of Object.entries(newest.holders)) {
      // Older records may tell of an earlier time in which it had left.
      const known = records.flatMap(({ change, holders }) => (change === newest.change ? (holders[node] ?? []) : []));
      const incarnation = Math.max(...known.map((one) => one.incarnation));
      const fate = known.find((one) => one.fate !== undefined)?.fate;
      space.#holders.set(node, { boot: holder.boot, incarnation, ...(fate === undefined ? {} : { fate }) });
    }
    return space;
  }

  /**
   * A node that joins with the change under way counts as a holder. It may have seen the change complete, and started its
   * kernel, although the view ended before this node saw that.
   */
  get record(): LockspaceRecord {
    const joining = [...this.#joining].filter(([node]) => this.#next?.members.has(node) === true);
    return { change: this.#change, begun: this.#begun, holders: Object.fromEntries([...this.#holders, ...joining]) };
  }

  /** Who may write. */
  get live(): readonly string[] {
    return [...this.#holders].filter(([, { fate }]) => fate === undefined).map(([node]) => node);
  }

  /** Who must stop before its members can change. */
  get participants(): readonly string[] {
    return [...new Set([...this.live, ...this.#joining.keys()])];
  }

  /** Who has not stopped yet for the change that is under way. */
  get awaited(): readonly string[] {
    const { stopped } = this.#next ?? {};
    return stopped === undefined ? [] : this.participants.filter((node) => !stopped.has(node));
  }

  get isEmpty(): boolean {
    return this.participants.length === 0 && this.#holders.size === 0;
  }

  holder(node: string): Holder | undefined {
    return this.#holders.get(node);
  }

  wantsToJoin(node: string, holder: Holder): void {
    const known = this.#holders.get(node);
    // It may be counted already, when others had begun and it had not.
    if (known !== undefined && known.fate === undefined) this.#isUneven = true;
    else this.#joining.set(node, holder);
  }

  /** The node is here: it is known by this incarnation now. */
  seen(node: string, incarnation: number): void {
    const holder = this.#holders.get(node);
    if (holder !== undefined) this.#holders.set(node, { ...holder, incarnation });
  }

  /** It does not write any more. */
  ended(node: string, fate: 'down' | 'left'): void {
    const holder = this.#holders.get(node);
    if (holder !== undefined && holder.fate === undefined) this.#holders.set(node, { ...holder, fate });
    this.#joining.delete(node);
  }

  stopped(node: string, change: number, hasFileLocks: boolean): void {
    if (change !== this.#begun) return;
    this.#next?.stopped.add(node);
    if (hasFileLocks) this.#next?.holding.add(node);
  }

  /** The next step that follows from what is known, if there is one. */
  advance(isHere: (node: string) => boolean): Step | undefined {
    const members = new Map<string, Holder>();
    for (const node of this.live) {
      const holder = this.#holders.get(node);
      if (holder !== undefined) members.set(node, holder);
    }
    for (const [node, holder] of this.#joining) members.set(node, holder);
    if (!this.#isUneven && this.#next === undefined && isSame(members, this.#holders)) return undefined;
    const { participants } = this;
    if (this.#next === undefined || this.#isUneven || !isSame(members, this.#next.members)) {
      if (!participants.every(isHere)) return undefined;
      this.#begun += 1;
      this.#isUneven = false;
      this.#next = { members, stopped: new Set(), holding: new Set() };
      if (participants.length > 0) return { type: 'begun', change: this.#begun };
    }
    const { stopped, holding } = this.#next;
    if (!participants.every((node) => stopped.has(node))) return undefined;
    const died = new Map([...this.#holders].filter(([, { fate }]) => fate === 'down'));
    this.#change = this.#begun;
    this.#holders = members;
    this.#joining.clear();
    this.#next = undefined;
    return { type: 'done', members, died, holding: [...holding] };
  }
}

const isSame = (a: ReadonlyMap<string, Holder>, b: ReadonlyMap<string, Holder>): boolean =>
  a.size === b.size &&
  [...a].every(([node, { boot }]) => b.get(node)?.boot === boot && b.get(node)?.fate === undefined);
