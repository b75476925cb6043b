/**
 * Transports the engine's datagrams through a Corosync process group instead of UDP sockets.
 *
 * The engine and its guarantees are unchanged, because it assumes nothing of its transport. Corosync's own guarantees
 * are not enough: it silently drops messages under load (`cs_ipcs_msg_process` in its `exec/ipc_glue.c`), has no safe
 * or durable delivery, and does not bound how long its quorum remains valid.
 *
 * Corosync's ring membership is used as a failure detector: a node that leaves the ring is suspected immediately.
 *
 * Flow control counts this node's messages as in flight until Corosync delivers them back, which bounds what is written
 * to a stalled Corosync. Queued datagrams expire, because the engine retransmits anything that matters.
 */
import type { Instant } from '@systole/kernel';
import type { EngineInput } from '../context/contract.ts';
import type { Address } from '../view/view.ts';
import {
  type AddressedDatagram,
  bytesInGroup,
  decodeGroupMessage,
  encodeGroupMessage,
  toAll,
} from './group-message.ts';
import type { GroupMember, ProcessGroupEvent } from './process-group.ts';

export interface OutgoingDatagram {
  readonly to: Address | 'multicast';
  readonly bytes: Uint8Array;
}

export type CarrierInput =
  | ProcessGroupEvent
  | { readonly type: 'send'; readonly datagrams: readonly OutgoingDatagram[] };

export type CarrierEffect =
  /** Send a message to the group. */
  | { readonly type: 'multicast'; readonly bytes: Uint8Array }
  /** Pass an input to the engine. */
  | { readonly type: 'give'; readonly input: EngineInput }
  /** A process that is not a Systole daemon is sending to the group. Reported once per process. */
  | { readonly type: 'stranger'; readonly from: GroupMember };

/** Corosync appears to the engine as a single link. */
const link = 0;
/** Maximum total size of the datagrams batched in one message. A single datagram may exceed it. */
const messageBytes = 60_000;
const underWayMax = 32;
const underWayBytesMax = 512 * 1024;
/**
 * One of our messages is considered lost if it is still undelivered after this long while other nodes' messages arrive.
 */
const lostAfterMs = 2000;
/** Datagrams queued for longer than this are dropped; the engine will have retransmitted them. */
const staleMs = 1000;
/** Queue limit, comparable to a socket's send buffer. */
const waitingBytesMax = 4 * 1024 * 1024;
const strangersMax = 64;

const hostOf = (machine: number): string => `corosync-${machine}`;
const machineOf = ({ host }: Address): number => Number(host.slice(hostOf(0).length - 1));
const isSame = (one: GroupMember, other: GroupMember): boolean =>
  one.machine === other.machine && one.process === other.process;

interface Waiting extends AddressedDatagram {
  readonly since: Instant;
}

interface UnderWay {
  readonly number: number;
  readonly size: number;
  readonly since: Instant;
}

export class GroupCarrier {
  #self: GroupMember | undefined;
  #members: readonly GroupMember[] = [];
  #number = 0;
  #waiting: Waiting[] = [];
  #waitingBytes = 0;
  #underWay: UnderWay[] = [];
  #underWayBytes = 0;
  readonly #strangers = new Set<string>();
  /** Number of datagrams dropped because the queue was full or they had expired. */
  dropped = 0;

  get isJoined(): boolean {
    return this.#self !== undefined;
  }

  /** The machines that have a process in the group, including this one. */
  get machines(): readonly number[] {
    return [...new Set(this.#members.map(({ machine }) => machine))].toSorted((a, b) => a - b);
  }

  step(input: CarrierInput, now: Instant): readonly CarrierEffect[] {
    switch (input.type) {
      case 'send':
        for (const { to, bytes } of input.datagrams) this.#wait(to === 'multicast' ? toAll : machineOf(to), bytes, now);
        return this.#flush(now);
      case 'joined':
        this.#forgetUnderWay();
        this.#self = input.self;
        return [{ type: 'give', input: { type: 'linkChanged', link, up: true, mtu: 65_535 } }, ...this.#flush(now)];
      case 'members':
        return this.#membersAre(input.members, input.left);
      case 'message':
        return [...this.#arrived(input.from, input.bytes, now), ...this.#flush(now)];
      case 'ended': {
        const gone = this.#membersAre([], this.#members);
        this.#self = undefined;
        this.#waiting = [];
        this.#waitingBytes = 0;
        this.#forgetUnderWay();
        return [{ type: 'give', input: { type: 'linkChanged', link, up: false, mtu: 65_535 } }, ...gone];
      }
    }
  }

  /**
   * A restarted daemon may join before its previous process leaves, so a machine is gone only when it has no process
   * left.
   */
  #membersAre(members: readonly GroupMember[], left: readonly GroupMember[]): readonly CarrierEffect[] {
    this.#members = members;
    const gone = left.map(({ machine }) => machine).filter((machine) => !this.machines.includes(machine));
    if (gone.length === 0) return [];
    return [{ type: 'give', input: { type: 'gone', link, hosts: [...new Set(gone)].map(hostOf) } }];
  }

  #arrived(from: GroupMember, bytes: Uint8Array, now: Instant): readonly CarrierEffect[] {
    const self = this.#self;
    if (self === undefined) return [];
    const message = decodeGroupMessage(bytes);
    if (message === undefined) return this.#isStranger(from);
    if (isSame(from, self)) {
      // Delivery is FIFO per sender, so all earlier messages have been either delivered or dropped.
      while (this.#underWay.length > 0 && (this.#underWay[0] as UnderWay).number <= message.number) this.#isBack();
      return [];
    }
    if (from.machine === self.machine) return []; // a late message from this daemon's previous run
    const [oldest] = this.#underWay;
    if (oldest !== undefined && now - oldest.since > lostAfterMs) this.#forgetUnderWay();
    const sender: Address = { host: hostOf(from.machine), port: 0 };
    return message.datagrams
      .filter(({ to }) => to === toAll || to === self.machine)
      .map(({ to, bytes: datagram }) => ({
        type: 'give',
        input: { type: 'datagram', link, via: to === toAll ? 'multicast' : 'unicast', from: sender, bytes: datagram },
      }));
  }

  #isStranger(from: GroupMember): readonly CarrierEffect[] {
    const key = `${from.machine}/${from.process}`;
    if (this.#strangers.has(key) || this.#strangers.size >= strangersMax) return [];
    this.#strangers.add(key);
    return [{ type: 'stranger', from }];
  }

  #isBack(): void {
    this.#underWayBytes -= this.#underWay.shift()?.size ?? 0;
  }

  #forgetUnderWay(): void {
    this.#underWay = [];
    this.#underWayBytes = 0;
  }

  #wait(to: number, bytes: Uint8Array, now: Instant): void {
    this.#waiting.push({ to, bytes, since: now });
    this.#waitingBytes += bytes.length;
    while (this.#waitingBytes > waitingBytesMax) this.#drop();
  }

  #drop(): void {
    this.#waitingBytes -= this.#waiting.shift()?.bytes.length ?? 0;
    this.dropped += 1;
  }

  #flush(now: Instant): readonly CarrierEffect[] {
    if (this.#self === undefined) return [];
    while (this.#waiting.length > 0 && now - (this.#waiting[0] as Waiting).since > staleMs) this.#drop();
    const effects: CarrierEffect[] = [];
    while (
      this.#waiting.length > 0 &&
      this.#underWay.length < underWayMax &&
      (this.#underWay.length === 0 || this.#underWayBytes < underWayBytesMax)
    ) {
      const datagrams = this.#nextDatagrams();
      this.#number = (this.#number + 1) >>> 0;
      const bytes = encodeGroupMessage({ number: this.#number, datagrams });
      this.#underWay.push({ number: this.#number, size: bytes.length, since: now });
      this.#underWayBytes += bytes.length;
      effects.push({ type: 'multicast', bytes });
    }
    return effects;
  }

  /** Dequeues as many datagrams as fit in one message. */
  #nextDatagrams(): readonly AddressedDatagram[] {
    let count = 0;
    for (let size = 0; count < this.#waiting.length; count++) {
      size += bytesInGroup(this.#waiting[count] as Waiting);
      if (count > 0 && size > messageBytes) break;
    }
    const datagrams = this.#waiting.splice(0, count);
    for (const { bytes } of datagrams) this.#waitingBytes -= bytes.length;
    return datagrams;
  }
}
