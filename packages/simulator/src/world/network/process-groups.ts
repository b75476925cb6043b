/**
 * A model of Corosync as its clients see it: rings, and one process group on top of them (`libcpg`).
 *
 * Machines that can all reach each other form a ring, in which messages are totally ordered. If a path breaks or a
 * machine pauses, the token is lost and the whole ring stalls. If the token is recovered within `tokenMs`, the ring
 * continues; otherwise new rings form after a further `consensusMs`. Machines that move to a new ring together have
 * received the same messages from the old ring, which may or may not include the last messages of the other machines.
 * Messages that were submitted but not yet ordered are sent in the next ring (extended virtual synchrony).
 *
 * If `dropsOneOf` is set, a message is occasionally dropped without an error, as in Corosync.
 */
import type { GroupMember, ProcessGroupEvent } from '@systole/messaging';

export interface GroupWorld {
  readonly now: () => number;
  readonly after: (ms: number, run: () => void) => void;
  /** Whether datagrams from one machine reach the other. */
  readonly isOpen: (from: number, to: number) => boolean;
  /** Whether the machine has power and is not paused. */
  readonly isAwake: (machine: number) => boolean;
  /** Returns a random integer from 0 to `below` − 1. */
  readonly chance: (below: number) => number;
}

export interface RingTiming {
  readonly tokenMs: number;
  readonly consensusMs: number;
  /** On average, one in this many messages is lost on submission. */
  readonly dropsOneOf?: number;
}

type Entry =
  | { readonly type: 'message'; readonly from: GroupMember; readonly bytes: Uint8Array }
  | { readonly type: 'comes' | 'ends'; readonly from: GroupMember };

interface Client {
  readonly member: GroupMember;
  readonly notify: (event: ProcessGroupEvent) => void;
}

/** The Corosync process of one machine. */
interface Executive {
  readonly machine: number;
  /** Entries that are submitted but not yet ordered. */
  waiting: Entry[];
  /** How many entries of the ring have been delivered to the clients. */
  delivered: number;
  /** The time of the last scheduled delivery. Later entries must not overtake it. */
  deliveredAt: number;
  /** The group membership as delivered to the clients. */
  members: readonly GroupMember[];
  clients: Client[];
}

interface Ring {
  readonly machines: readonly number[];
  readonly entries: Entry[];
  /** When the ring stalled. */
  stalledSince: number | undefined;
  /** A member has lost its state, so the ring must re-form. */
  isBroken: boolean;
  /** The number of discarded entries. The remaining entries keep their indexes. */
  discarded: number;
}

const pollIntervalMs = 20;
/** Rings that can reach each other merge after this delay. */
const mergeMs = 60;
/** Entries that were delivered everywhere are discarded in batches of this size. */
const keptMax = 512;

/** The placeholder for a discarded entry. */
const hole: Entry = { type: 'ends', from: { machine: 0, process: 0 } };

const isSame = (one: GroupMember, other: GroupMember): boolean =>
  one.machine === other.machine && one.process === other.process;

export class ProcessGroups {
  readonly #world: GroupWorld;
  readonly #timing: RingTiming;
  readonly #executives = new Map<number, Executive>();
  #rings: Ring[] = [];
  #isTurning = false;
  #mergeFrom: number | undefined;

  constructor(machines: readonly number[], world: GroupWorld, timing: RingTiming) {
    this.#world = world;
    this.#timing = timing;
    for (const machine of machines) this.#boots(machine);
    world.after(pollIntervalMs, () => this.#poll());
  }

  #boots(machine: number): void {
    const executive = { machine, waiting: [], delivered: 0, deliveredAt: 0, members: [], clients: [] };
    this.#executives.set(machine, executive);
    this.#rings.push({ machines: [machine], entries: [], stalledSince: undefined, isBroken: false, discarded: 0 });
  }

  // --- client calls ---

  join(member: GroupMember, notify: (event: ProcessGroupEvent) => void): void {
    const executive = this.#of(member.machine);
    executive.clients.push({ member, notify });
    notify({ type: 'joined', self: member });
    this.#enter(executive, { type: 'comes', from: member });
  }

  multicast(from: GroupMember, bytes: Uint8Array): void {
    const { dropsOneOf = 0 } = this.#timing;
    if (dropsOneOf > 0 && this.#world.chance(dropsOneOf) === 0) return;
    this.#enter(this.#of(from.machine), { type: 'message', from, bytes });
  }

  /** The process has exited, and Corosync sees its connection close. */
  ended(member: GroupMember): void {
    const executive = this.#of(member.machine);
    if (!executive.clients.some((client) => isSame(client.member, member))) return;
    executive.clients = executive.clients.filter((client) => !isSame(client.member, member));
    this.#enter(executive, { type: 'ends', from: member });
  }

  /** The machine has lost power or its Corosync has crashed, which discards all state in memory. */
  lostMemory(machine: number): void {
    const executive = this.#of(machine);
    const { clients } = executive;
    const ring = this.#ringOf(machine);
    Object.assign(executive, { waiting: [], members: [], clients: [], delivered: ring.entries.length });
    for (const { notify } of clients) notify({ type: 'ended' });
    ring.isBroken = true;
  }

  // --- normal operation of a ring ---

  #of(machine: number): Executive {
    if (!this.#executives.has(machine)) this.#boots(machine);
    return this.#executives.get(machine) as Executive;
  }

  #ringOf(machine: number): Ring {
    return this.#rings.find(({ machines }) => machines.includes(machine)) as Ring;
  }

  #enter(executive: Executive, entry: Entry): void {
    executive.waiting.push(entry);
    if (this.#isTurning) return;
    this.#isTurning = true;
    this.#world.after(1, () => {
      this.#isTurning = false;
      for (const ring of this.#rings) this.#turn(ring);
    });
  }

  /** One token rotation: orders the waiting entries of every machine, and schedules their delivery. */
  #turn(ring: Ring): void {
    if (ring.stalledSince !== undefined || !this.#isWhole(ring)) return;
    for (const machine of ring.machines) ring.entries.push(...this.#of(machine).waiting.splice(0));
    for (const machine of ring.machines) this.#scheduleDelivery(ring, this.#of(machine));
  }

  /** Every machine receives the entries in the same order, but with its own delay. */
  #scheduleDelivery(ring: Ring, executive: Executive): void {
    const { now, after, chance } = this.#world;
    const count = ring.entries.length;
    if (executive.delivered >= count) return;
    executive.deliveredAt = Math.max(executive.deliveredAt, now() + (chance(8) === 0 ? 3 : 1));
    after(executive.deliveredAt - now(), () => {
      const isActive = this.#rings.includes(ring) && this.#world.isAwake(executive.machine);
      // The last messages before a path broke reach some machines and not others.
      if (!isActive || (!this.#isWhole(ring) && chance(2) === 0)) return;
      this.#deliver(executive, ring.entries.slice(executive.delivered, count));
      executive.delivered = Math.max(executive.delivered, count);
      this.#discardDelivered(ring);
    });
  }

  #discardDelivered(ring: Ring): void {
    const all = Math.min(...ring.machines.map((machine) => this.#of(machine).delivered));
    if (all - ring.discarded < keptMax) return;
    for (let place = ring.discarded; place < all; place++) ring.entries[place] = hole;
    ring.discarded = all;
  }

  #deliver(executive: Executive, entries: readonly Entry[]): void {
    for (const entry of entries) {
      if (entry.type === 'message') {
        for (const { notify } of executive.clients)
          notify({ type: 'message', from: entry.from, bytes: entry.bytes.slice() });
      } else {
        const others = executive.members.filter((member) => !isSame(member, entry.from));
        this.#membersAre(executive, entry.type === 'comes' ? [...others, entry.from] : others);
      }
    }
  }

  #membersAre(executive: Executive, members: readonly GroupMember[]): void {
    const left = executive.members.filter((member) => !members.some((other) => isSame(other, member)));
    executive.members = members;
    for (const { notify } of executive.clients) notify({ type: 'members', members, left });
  }

  // --- ring failure and merging ---

  #isConnected(a: number, b: number): boolean {
    const { isOpen, isAwake } = this.#world;
    return isAwake(a) && isAwake(b) && (a === b || (isOpen(a, b) && isOpen(b, a)));
  }

  #isWhole({ machines, isBroken }: Ring): boolean {
    return !isBroken && machines.every((a, index) => machines.slice(index).every((b) => this.#isConnected(a, b)));
  }

  #poll(): void {
    const { now, after } = this.#world;
    const { tokenMs, consensusMs } = this.#timing;
    for (const ring of this.#rings) {
      if (this.#isWhole(ring)) {
        ring.stalledSince = undefined; // a lost token has been recovered
        this.#turn(ring);
      } else {
        ring.stalledSince ??= now();
        if (now() - ring.stalledSince >= tokenMs + consensusMs) this.#reform(ring.machines);
      }
    }
    this.#merge();
    after(pollIntervalMs, () => this.#poll());
  }

  #merge(): void {
    const whole = this.#rings.filter((ring) => this.#isWhole(ring));
    const pair = whole.flatMap((ring, index) =>
      whole
        .slice(index + 1)
        .filter((other) => ring.machines.every((a) => other.machines.every((b) => this.#isConnected(a, b))))
        .map((other) => [...ring.machines, ...other.machines]),
    )[0];
    if (pair === undefined) this.#mergeFrom = undefined;
    else if (this.#mergeFrom === undefined) this.#mergeFrom = this.#world.now();
    else if (this.#world.now() - this.#mergeFrom >= mergeMs) {
      this.#mergeFrom = undefined;
      this.#reform(pair);
    }
  }

  /** Forms new rings from these machines, which must include all members of their current rings. */
  #reform(machines: readonly number[]): void {
    const before = this.#rings.filter((ring) => ring.machines.some((machine) => machines.includes(machine)));
    const groups: number[][] = [];
    for (const machine of machines.toSorted((a, b) => a - b)) {
      const group = groups.find((each) => each.every((other) => this.#isConnected(machine, other)));
      if (group === undefined) groups.push([machine]);
      else group.push(machine);
    }
    for (const group of groups) {
      for (const old of before)
        this.#finish(
          old,
          old.machines.filter((machine) => group.includes(machine)),
        );
    }
    this.#rings = [
      ...this.#rings.filter((ring) => !before.includes(ring)),
      ...groups.map((group) => this.#form(group)),
    ];
    for (const ring of this.#rings) this.#turn(ring);
  }

  /**
   * Completes the old ring for machines that stay together: each receives every entry that any of them received or
   * sent.
   */
  #finish(old: Ring, together: readonly number[]): void {
    const delivered = Math.max(0, ...together.map((machine) => this.#of(machine).delivered));
    const lost = new Set<number>();
    const rest = old.entries.slice(delivered).filter(({ from }) => {
      if (together.includes(from.machine)) return true;
      if (this.#world.chance(2) === 0) lost.add(from.machine);
      return !lost.has(from.machine);
    });
    for (const machine of together) {
      const executive = this.#of(machine);
      this.#deliver(executive, [...old.entries.slice(executive.delivered, delivered), ...rest]);
    }
  }

  #form(machines: readonly number[]): Ring {
    const here = machines.map((machine) => this.#of(machine));
    // Each machine contributes its own processes, according to the membership that it last delivered.
    const members = here.flatMap((executive) =>
      executive.members.filter(({ machine }) => machine === executive.machine),
    );
    for (const executive of here) {
      Object.assign(executive, { delivered: 0, deliveredAt: this.#world.now() });
      const staying = executive.members.filter((member) => members.some((other) => isSame(member, other)));
      if (staying.length < executive.members.length) this.#membersAre(executive, staying);
      if (staying.length < members.length) this.#membersAre(executive, members);
    }
    return { machines, entries: [], stalledSince: undefined, isBroken: false, discarded: 0 };
  }
}
