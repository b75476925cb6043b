/**
 * The replicated state of one lockspace. All cluster members apply the same steps in the same order.
 *
 * The kernels share the lock table, so none may continue with a new membership until all have stopped. A node that does
 * not respond may still write until it is confirmed to be down. Until then the lockspace is left unchanged: requests
 * for locks that the lost node may hold block, and all others proceed.
 */
import type { Holder, LockspaceRecord } from './contract.ts';

/** A membership change in progress. */
interface Change {
  readonly members: ReadonlyMap<string, Holder>;
  readonly stopped: Set<string>;
  /** The members that have the table of byte-range locks. */
  readonly holding: Set<string>;
}

export type Step =
  /** All participants must stop locking. */
  | { readonly type: 'begun'; readonly change: number }
  /** All participants have stopped and can restart with the new members. */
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
  /** Set if the members' kernels may have different memberships, which forces a new change. */
  #isUneven = false;
  #next: Change | undefined;

  /** Merges the members' records. `isUneven` is true if their kernels have not all seen the same changes. */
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
      // Ignore older records: they may describe an earlier period in which the node had left.
      const known = records.flatMap(({ change, holders }) => (change === newest.change ? (holders[node] ?? []) : []));
      const incarnation = Math.max(...known.map((one) => one.incarnation));
      const fate = known.find((one) => one.fate !== undefined)?.fate;
      space.#holders.set(node, { boot: holder.boot, incarnation, ...(fate === undefined ? {} : { fate }) });
    }
    return space;
  }

  /**
   * The state to report and save. A node that joins with the change in progress counts as a holder: it may have seen
   * the change complete and started its kernel, even if the view ended before this node saw that.
   */
  get record(): LockspaceRecord {
    const joining = [...this.#joining].filter(([node]) => this.#next?.members.has(node) === true);
    return { change: this.#change, begun: this.#begun, holders: Object.fromEntries([...this.#holders, ...joining]) };
  }

  /** The nodes that may write. */
  get live(): readonly string[] {
    return [...this.#holders].filter(([, { fate }]) => fate === undefined).map(([node]) => node);
  }

  /** The nodes that must stop before the membership can change. */
  get participants(): readonly string[] {
    return [...new Set([...this.live, ...this.#joining.keys()])];
  }

  /** The participants that have not yet stopped for the change in progress. */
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
    // The node may already count as a member if the others completed the change and it did not.
    if (known !== undefined && known.fate === undefined) this.#isUneven = true;
    else this.#joining.set(node, holder);
  }

  /** Records the current incarnation of a node that is present. */
  seen(node: string, incarnation: number): void {
    const holder = this.#holders.get(node);
    if (holder !== undefined) this.#holders.set(node, { ...holder, incarnation });
  }

  /** Records that the node can no longer write. */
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

  /** Takes the next step of a membership change, if one is possible. */
  advance(isPresent: (node: string) => boolean): Step | undefined {
    const members = new Map<string, Holder>();
    for (const node of this.live) {
      const holder = this.#holders.get(node);
      if (holder !== undefined) members.set(node, holder);
    }
    for (const [node, holder] of this.#joining) members.set(node, holder);
    if (!this.#isUneven && this.#next === undefined && isSame(members, this.#holders)) return undefined;
    const { participants } = this;
    if (this.#next === undefined || this.#isUneven || !isSame(members, this.#next.members)) {
      if (!participants.every(isPresent)) return undefined;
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
