/**
 * DRBD 8.4 between two machines, with protocol C and `fencing resource-and-stonith`. Each side knows only what its peer has
 * last told it, and notices a broken link after its own timeout.
 */
import { type BackingDisk, intactUpTo, resynchronize, storeWrites } from './backing-disk.ts';

type DiskState = 'Diskless' | 'Inconsistent' | 'Outdated' | 'Consistent' | 'UpToDate';

export type Handler = 'fence-peer' | 'before-resync-source' | 'before-resync-target';

/** What `drbdsetup events2` shows. */
export interface DeviceState {
  role: 'Primary' | 'Secondary';
  disk: DiskState;
  connection: 'StandAlone' | 'Connecting' | 'Connected';
  replication: 'Off' | 'WFBitMapS' | 'WFBitMapT' | 'SyncSource' | 'SyncTarget' | 'Established';
  peerRole: 'Primary' | 'Secondary' | 'Unknown';
  peerDisk: DiskState | 'DUnknown';
  isSuspended: boolean;
}

export interface Device extends DeviceState {
  readonly machine: number;
  backing: BackingDisk | undefined;
  /** The generation that a primary's users have seen. Without a disk, it connects only to that. */
  exposed: number;
  discardsOnSplitBrain: boolean;
  /** When it will notice that the link is broken. */
  timeoutAt: number | undefined;
  /** Routing rules keep it from connecting. */
  isPortBlocked?: boolean;
  /** The last period in which its disk has not responded. */
  stall?: { readonly from: number; readonly until: number };
}

export const downState: Readonly<DeviceState> = {
  role: 'Secondary',
  disk: 'Diskless',
  connection: 'StandAlone',
  replication: 'Off',
  peerRole: 'Unknown',
  peerDisk: 'DUnknown',
  isSuspended: false,
};

export interface DrbdParts {
  readonly now: () => number;
  /** A random duration in milliseconds. */
  readonly between: (min: number, max: number) => number;
  readonly isAwake: (machine: number) => boolean;
  readonly isLinkUp: (one: number, other: number) => boolean;
  /** Starts a handler. `done` is not called if the machine loses power. */
  readonly callHandler: (machine: number, name: Handler, done: (isOk: boolean) => void) => void;
  readonly log: (machine: number, text: string) => void;
}

const TIMEOUT_MS = { min: 200, max: 5000 };
const CONNECT_MS = { min: 100, max: 3000 };
const RESYNC_MS = { min: 100, max: 8000 };

export class Drbd {
  readonly #parts: DrbdParts;
  readonly #devices = new Map<number, Device>();
  #lastGeneration = 1;
  /** Counts the connections, so that a handler's late result is not applied to the next one. */
  #session = 0;
  #connectAt = 0;
  #resyncEndsAt = 0;
  /** The source of a resynchronization has not marked its peer as Inconsistent yet. */
  #isAwaitingSource = false;

  constructor(parts: DrbdParts) {
    this.#parts = parts;
  }

  on(machine: number): Device | undefined {
    return this.#devices.get(machine);
  }

  /** The machines that could complete a write now. */
  get writers(): readonly number[] {
    return [...this.#devices.values()].filter((one) => this.#targetsOf(one).length > 0).map(({ machine }) => machine);
  }

  // --- commands ---

  /** Attaches the disk, but does not connect. */
  up(machine: number, backing: BackingDisk): void {
    const isAlone = backing.state === 'Consistent' && backing.isPeerOutdated;
    this.#devices.set(machine, {
      ...downState,
      machine,
      backing,
      disk: isAlone ? 'UpToDate' : backing.state,
      peerDisk: backing.isPeerOutdated ? 'Outdated' : 'DUnknown',
      exposed: backing.generation,
      discardsOnSplitBrain: false,
      timeoutAt: undefined,
    });
  }

  /** A secondary that leaves a primary gracefully outdates itself first. */
  down(machine: number): void {
    const device = this.on(machine);
    const peer = device && this.#reachablePeerOf(device);
    if (device?.backing !== undefined && peer?.role === 'Primary') {
      this.outdate(device);
      peer.peerDisk = device.disk;
      this.#disconnect(peer, 'Connecting');
      this.#continueAlone(peer);
    }
    this.#devices.delete(machine);
  }

  powerOff(machine: number): void {
    const device = this.on(machine);
    if (device?.role === 'Primary' && device.backing !== undefined) device.backing.hasCrashed = true;
    this.#devices.delete(machine);
  }

  /** If that aborts a resynchronization before it has begun, DRBD declares the outdated target UpToDate. */
  detach(device: Device): void {
    const peer = this.#reachablePeerOf(device);
    const isOutdated = peer?.disk === 'Outdated' && peer.backing?.isWithheld !== true;
    if (device.replication === 'WFBitMapS' && this.#isAwaitingSource && isOutdated) setDisk(peer, 'UpToDate');
    device.backing = undefined;
    device.disk = 'Diskless';
  }

  outdate(device: Device): void {
    if (device.role === 'Secondary' && (device.disk === 'UpToDate' || device.disk === 'Consistent'))
      setDisk(device, 'Outdated');
  }

  connect(device: Device, discards: boolean): void {
    if (device.connection !== 'StandAlone') return;
    device.connection = 'Connecting';
    device.discardsOnSplitBrain = discards;
  }

  disconnect(device: Device): void {
    this.#disconnect(device, 'StandAlone');
  }

  /** A connected device needs its peer's consent, so this waits for the link or for its timeout. */
  isWaitingForPeer(device: Device): boolean {
    return device.connection === 'Connected' && this.#reachablePeerOf(device) === undefined;
  }

  isStalled({ stall }: Device): boolean {
    return this.#parts.now() < (stall?.until ?? 0);
  }

  /** Whether its disk has been stalled for `limitMs`, and the peer's has responded for the last `leadMs`. */
  isHungAlone(device: Device, limitMs: number, leadMs: number): boolean {
    const [now, peer] = [this.#parts.now(), this.#reachablePeerOf(device)];
    const isHung = this.isStalled(device) && now - (device.stall?.from ?? now) >= limitMs;
    return isHung && peer !== undefined && now - (peer.stall?.until ?? 0) >= leadMs;
  }

  /** Overwrites the connected peer completely. */
  invalidatePeer(source: Device): void {
    const target = this.#reachablePeerOf(source);
    if (target?.backing === undefined) return;
    setDisk(target, 'Inconsistent');
    target.backing.isInvalid = true;
    this.#prepareResync({ source, target });
    this.#exchange(source, target);
  }

  /** The disk that an online verification reads. Undefined if the link is broken. */
  peerDiskOf(device: Device): BackingDisk | undefined {
    return this.#reachablePeerOf(device)?.backing;
  }

  /** The result of a successful fence-peer handler. */
  markPeerOutdated(device: Device): void {
    if (device.connection === 'Connected') return;
    if (device.peerDisk === 'DUnknown') device.peerDisk = 'Outdated';
    if (device.disk === 'Consistent') device.disk = 'UpToDate';
    this.#continueAlone(device);
  }

  promote(device: Device, isForced: boolean): boolean {
    if (isForced) setDisk(device, 'UpToDate');
    const peer = this.#reachablePeerOf(device);
    if (peer?.role === 'Primary' || (peer === undefined && device.peerDisk === 'DUnknown')) return false;
    if (device.disk !== 'UpToDate' && device.peerDisk !== 'UpToDate') return false;
    device.role = 'Primary';
    device.discardsOnSplitBrain = false;
    if (peer !== undefined) peer.peerRole = 'Primary';
    if (device.peerDisk !== 'UpToDate') this.#diverge(device);
    return true;
  }

  resume(device: Device): void {
    device.isSuspended = false;
    if (device.role === 'Primary' && device.peerDisk !== 'UpToDate') this.#diverge(device);
  }

  /** The content that a primary reads. Undefined while it cannot. */
  read(device: Device): number | undefined {
    const [disk] = this.#targetsOf(device);
    return disk && intactUpTo(disk);
  }

  write(device: Device, number: number): void {
    for (const disk of this.#targetsOf(device)) storeWrites(disk, number, number);
  }

  // --- the connection ---

  /** Lets time pass. */
  tick(): void {
    const { now, between, isAwake } = this.#parts;
    const all = [...this.#devices.values()];
    const [one, other] = all;
    const isLinked = one !== undefined && other !== undefined && this.#parts.isLinkUp(one.machine, other.machine);
    for (const device of all.filter(({ machine, connection }) => connection === 'Connected' && isAwake(machine))) {
      if (this.#reachablePeerOf(device) === undefined) {
        device.timeoutAt ??= now() + (isLinked ? 0 : between(TIMEOUT_MS.min, TIMEOUT_MS.max));
        if (now() >= device.timeoutAt) this.#disconnect(device, 'Connecting');
      } else device.timeoutAt = undefined;
    }
    if (!isLinked) return;
    if (all.every(({ connection }) => connection === 'Connected')) this.#exchange(one, other);
    else if (
      all.some(({ connection, isPortBlocked = false }) => connection !== 'Connecting' || isPortBlocked) ||
      this.#connectAt === 0
    )
      this.#connectAt = now() + between(CONNECT_MS.min, CONNECT_MS.max);
    else if (now() >= this.#connectAt) this.#handshake(one, other);
  }

  #reachablePeerOf(device: Device): Device | undefined {
    const peer = [...this.#devices.values()].find((one) => one !== device);
    const isConnected = device.connection === 'Connected' && peer?.connection === 'Connected';
    return isConnected && this.#parts.isLinkUp(device.machine, peer.machine) ? peer : undefined;
  }

  /** The up-to-date disks that a write reaches. A resynchronization brings it to the others. */
  #targetsOf(device: Device): readonly BackingDisk[] {
    if (device.role !== 'Primary' || device.isSuspended || this.isWaitingForPeer(device)) return [];
    const peer = this.#reachablePeerOf(device);
    if (this.isStalled(device) || (peer !== undefined && this.isStalled(peer))) return [];
    // A change of a disk's state reaches the peer before the next acknowledgement.
    if (peer !== undefined && (peer.disk !== device.peerDisk || device.disk !== peer.peerDisk)) return [];
    return [device, peer].flatMap((one) => (one?.disk === 'UpToDate' ? (one.backing ?? []) : []));
  }

  #disconnect(device: Device, connection: 'StandAlone' | 'Connecting'): void {
    const wasConnected = device.connection === 'Connected';
    Object.assign(device, { connection, replication: 'Off', peerRole: 'Unknown', timeoutAt: undefined });
    if (!wasConnected) return;
    this.#session += 1;
    this.#connectAt = 0;
    if (device.peerDisk !== 'Inconsistent' && device.peerDisk !== 'Outdated') device.peerDisk = 'DUnknown';
    this.#parts.log(device.machine, `disconnected (${device.role}, ${device.disk}/${device.peerDisk})`);
    if (device.role !== 'Primary' || device.peerDisk !== 'DUnknown') return;
    device.isSuspended = true;
    if (device.disk !== 'UpToDate') return;
    this.#parts.callHandler(device.machine, 'fence-peer', (isOk) => {
      if (isOk && this.on(device.machine) === device && device.peerDisk === 'DUnknown') this.markPeerOutdated(device);
    });
  }

  #continueAlone(device: Device): void {
    if (device.backing !== undefined) device.backing.isPeerOutdated = true;
    this.resume(device);
  }

  #diverge(device: Device): void {
    const { backing } = device;
    if (backing === undefined || backing.base !== undefined) return;
    backing.base = backing.generation;
    backing.baseWrite = backing.lastWrite;
    backing.generation = this.#lastGeneration += 1;
    device.exposed = backing.generation;
  }

  #handshake(one: Device, other: Device): void {
    const direction = directionOf(one, other);
    this.#connectAt = 0;
    if (typeof direction === 'string' && direction !== 'equal') {
      for (const device of [one, other]) device.connection = 'StandAlone';
      return this.#parts.log(one.machine, `connection refused: ${direction}`);
    }
    for (const device of [one, other]) {
      Object.assign(device, { connection: 'Connected', replication: 'Established', isSuspended: false });
      device.discardsOnSplitBrain = false;
      const isTarget = direction !== 'equal' && direction.target === device;
      if (isTarget) this.outdate(device);
      else if (device.disk === 'Consistent' || device.disk === 'Outdated') setDisk(device, 'UpToDate');
    }
    if (direction !== 'equal') this.#prepareResync(direction);
    this.#parts.log(one.machine, `connected (${one.replication})`);
    this.#exchange(one, other);
  }

  #prepareResync({ source, target }: Resync): void {
    const session = this.#session;
    const call = (device: Device, name: Handler, next: () => void): void =>
      this.#parts.callHandler(device.machine, name, (isOk) => {
        if (session !== this.#session || this.on(device.machine) !== device) return;
        const isPossible =
          this.#reachablePeerOf(source) === target && source.backing !== undefined && target.backing !== undefined;
        if (isOk && isPossible) next();
        else this.#disconnect(device, isOk ? 'Connecting' : 'StandAlone');
      });
    if (source.role === 'Primary' && target.disk === 'Outdated' && target.backing?.isWithheld !== true)
      this.#parts.log(target.machine, 'the primary could use this outdated copy');
    source.replication = 'WFBitMapS';
    target.replication = 'WFBitMapT';
    this.#isAwaitingSource = true;
    call(source, 'before-resync-source', () => {
      this.#isAwaitingSource = false;
      call(target, 'before-resync-target', () => this.#beginResync({ source, target }));
    });
  }

  #beginResync({ source, target }: Resync): void {
    const { now, between } = this.#parts;
    const [from, to] = [source.backing, target.backing];
    if (from === undefined || to === undefined) return;
    source.replication = 'SyncSource';
    target.replication = 'SyncTarget';
    setDisk(target, 'Inconsistent');
    // The bitmap is of no use for a generation that is only in the history.
    to.isInvalid ||= ![to.generation, to.base].some(
      (id) => id !== undefined && (id === from.generation || id === from.base),
    );
    Object.assign(to, { generation: from.base ?? from.generation, base: undefined, hasCrashed: false });
    this.#resyncEndsAt = now() + between(RESYNC_MS.min, RESYNC_MS.max);
  }

  #exchange(one: Device, other: Device): void {
    const pairs = [
      [one, other],
      [other, one],
    ] as const;
    for (const [device, peer] of pairs) {
      if (device.replication === 'SyncSource' && peer.disk === 'UpToDate' && device.backing !== undefined)
        Object.assign(device.backing, { base: undefined, hasCrashed: false });
      if (
        device.disk === 'Diskless' ||
        peer.disk === 'Diskless' ||
        (device.disk === 'UpToDate' && peer.disk === 'UpToDate')
      )
        device.replication = 'Established';
      device.peerRole = peer.role;
      device.peerDisk = peer.disk;
      if (device.backing !== undefined)
        device.backing.isPeerOutdated = peer.disk === 'Inconsistent' || peer.disk === 'Outdated';
      if (
        peer.disk !== 'UpToDate' &&
        (device.role === 'Primary' || peer.role === 'Primary') &&
        device.disk === 'UpToDate'
      )
        this.#diverge(device);
    }
    for (const [device, peer] of pairs) {
      device.exposed = [device, peer].find(({ disk }) => disk === 'UpToDate')?.backing?.generation ?? device.exposed;
      // The source learns of the end only at the next exchange.
      if (device.replication !== 'SyncTarget' || this.#parts.now() < this.#resyncEndsAt) continue;
      const [from, to] = [peer.backing, device.backing];
      if (from === undefined || to === undefined) continue;
      resynchronize(from, to);
      // Each resynchronization has a generation of its own, so the history reaches back only to the last one.
      from.history = [(this.#lastGeneration += 1), to.generation];
      Object.assign(to, { generation: from.generation, history: from.history });
      setDisk(device, 'UpToDate');
      device.replication = 'Established';
      this.#parts.log(device.machine, 'resynchronized');
    }
  }
}

function setDisk(device: Device, state: 'Inconsistent' | 'Outdated' | 'UpToDate'): void {
  device.disk = state;
  if (device.backing === undefined) return;
  device.backing.state = state === 'UpToDate' ? 'Consistent' : state;
  device.backing.isWithheld = false;
}

interface Resync {
  readonly source: Device;
  readonly target: Device;
}

const isRelated = (one: BackingDisk, other: BackingDisk): boolean =>
  (one.base !== undefined && one.base === other.base) ||
  one.history.some((id) => id !== 0 && other.history.includes(id));

/** Compares the metadata of two devices. Any other text than `equal` is the reason why they stay apart. */
function directionOf(
  one: Device,
  other: Device,
): Resync | 'equal' | 'split brain' | 'unrelated data' | 'unusable data' | 'two primaries' {
  const pairs: readonly Resync[] = [
    { source: one, target: other },
    { source: other, target: one },
  ];
  if (one.role === 'Primary' && other.role === 'Primary') return 'two primaries';
  const [a, b] = [one.backing, other.backing];
  if (a === undefined || b === undefined) {
    const isMisled = ({ source, target }: Resync): boolean =>
      target.role === 'Primary' && target.backing === undefined && source.backing?.generation !== target.exposed;
    return pairs.some(isMisled) ? 'unusable data' : 'equal';
  }
  const where = (test: (source: BackingDisk, target: BackingDisk) => boolean): Resync | undefined =>
    test(a, b) ? pairs[0] : test(b, a) ? pairs[1] : undefined;
  const byGenerations =
    a.generation === b.generation
      ? (where((from, to) => from.state !== 'Inconsistent' && to.state === 'Inconsistent') ??
        where((from) => from.base !== undefined) ??
        where((from) => from.hasCrashed) ??
        where((from, to) => from.state === 'Consistent' && to.state === 'Outdated') ??
        'equal')
      : (where((from, to) => to.generation === 0 || from.base === to.generation) ??
        where((from, to) => from.history.includes(to.generation)) ??
        (isRelated(a, b) ? undefined : 'unrelated data') ??
        pairs.find(({ source, target }) => target.discardsOnSplitBrain && !source.discardsOnSplitBrain) ??
        'split brain');
  const resync =
    byGenerations === 'unrelated data'
      ? byGenerations
      : (where((from, to) => from.state !== 'Inconsistent' && to.isWithheld) ?? byGenerations);
  if (typeof resync === 'string') return resync;
  return resync.source.disk === 'Inconsistent' ||
    resync.source.backing?.isWithheld === true ||
    resync.target.role === 'Primary'
    ? 'unusable data'
    : resync;
}
