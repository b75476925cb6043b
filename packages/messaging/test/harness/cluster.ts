/**
 * Runs engines on a virtual network with seeded loss, duplication, delay, partitions, pauses, crashes and restarts.
 * Time is in whole milliseconds, and all events are in one queue, ordered by time and then insertion.
 */
import { type Epoch, type Instant, type NodeId, type QuorumPolicy, type Random, seededRandom } from '@systole/kernel';
import type { Configuration, LinkConfiguration } from '../../src/context/configuration.ts';
import { protocolRange, timingProfiles } from '../../src/context/configuration.ts';
import { createEngine } from '../../src/engine.ts';
import { reservedViews } from '../../src/quorum/saved-record.ts';
import { canWait } from '../../src/wire/packet.ts';
import type { ClusterKey, Seal } from '../../src/wire/seal.ts';
import type { Engine, EngineEffect, EngineInput, EngineOptions, StateRecord } from '../../src/context/contract.ts';
import type { Service } from '../../src/wire/frames.ts';
import type { View } from '../../src/view/view.ts';
import type { Transmission } from '../../src/transport/outbox.ts';
import { identitySeal } from './identity-seal.ts';
import { LawBroken, Laws } from './laws.ts';
import { majorityPolicy } from './majority-policy.ts';

export type Filter = (
  from: NodeId,
  to: NodeId,
  link: number,
  via: 'multicast' | 'unicast',
  bytes: Uint8Array,
) => boolean | Uint8Array;

export interface ClusterOptions {
  readonly nodes: number;
  readonly seed?: number;
  readonly seal?: Seal;
  readonly loss?: number;
  readonly duplicate?: number;
  /** Datagram delay: the minimum, and the maximum random addition. */
  readonly delayMs?: readonly [number, number];
  readonly links?: readonly LinkConfiguration[];
  readonly linkMode?: Configuration['linkMode'];
  readonly configuration?: Partial<Configuration>;
  /** A machine's unicast port. Defaults to 5400 plus the link id. */
  readonly portOf?: (id: NodeId) => number;
  readonly policy?: (nodes: readonly NodeId[]) => QuorumPolicy;
  /** Hosts read deferrable datagrams on arrival too, as on systems that cannot defer them. */
  readonly isHasty?: boolean;
  /** Replaces the real engine, for example with a broken one. */
  readonly makeEngine?: (options: EngineOptions) => Engine;
  /** Replaces the virtual network. */
  readonly carrier?: (cluster: Cluster) => Carrier;
  /** The maximum duration of a save. */
  readonly saveMs?: number;
  /** Called for each datagram: false drops it. */
  readonly filter?: (
    from: NodeId,
    to: NodeId,
    link: number,
    via: 'multicast' | 'unicast',
    bytes: Uint8Array,
  ) => boolean;
}

/** A transport for the nodes' datagrams. */
export interface Carrier {
  readonly started: (machine: Machine) => void;
  readonly ended: (machine: Machine) => void;
  readonly transmit: (machine: Machine, datagram: Transmission) => void;
}

export const aKey = (id: number, primary = true): ClusterKey => ({ id, key: new Uint8Array(32).fill(id + 7), primary });

export const aLink = (id: number, more: Partial<LinkConfiguration> = {}): LinkConfiguration => ({
  id,
  mode: 'multicast',
  priority: 10 - id,
  mtu: 1500,
  family: 4,
  ...more,
});

interface Entry {
  readonly at: number;
  readonly number: number;
  readonly run: () => void;
}

class Queue {
  readonly #heap: Entry[] = [];
  #number = 0;

  get next(): Entry | undefined {
    return this.#heap[0];
  }

  add(at: number, run: () => void): void {
    const heap = this.#heap;
    const entry = { at, number: this.#number++, run };
    let index = heap.push(entry) - 1;
    while (index > 0) {
      const parent = (index - 1) >> 1;
      if (!this.#before(entry, heap[parent] as Entry)) break;
      heap[index] = heap[parent] as Entry;
      index = parent;
    }
    heap[index] = entry;
  }

  take(): Entry | undefined {
    const heap = this.#heap;
    const top = heap[0];
    const last = heap.pop();
    if (top === undefined || last === undefined || heap.length === 0) return top;
    let index = 0;
    for (;;) {
      let child = 2 * index + 1;
      if (child >= heap.length) break;
      if (child + 1 < heap.length && this.#before(heap[child + 1] as Entry, heap[child] as Entry)) child += 1;
      if (!this.#before(heap[child] as Entry, last)) break;
      heap[index] = heap[child] as Entry;
      index = child;
    }
    heap[index] = last;
    return top;
  }

  #before(a: Entry, b: Entry): boolean {
    return a.at < b.at || (a.at === b.at && a.number < b.number);
  }
}

export interface Delivery {
  readonly at: number;
  readonly view: number;
  readonly sequence: number;
  readonly origin: NodeId;
  readonly text: string;
  readonly transitional: boolean;
  readonly isUnconfirmed?: true;
}

/** One machine. Its saved state survives engine restarts. */
export class Machine {
  readonly id: NodeId;
  engine: Engine | undefined;
  runKey = '';
  saved: StateRecord | undefined;
  pausedUntil = -1;
  inbox: (() => void)[] = [];
  /** Deferred datagrams with their arrival times. They are read before any other input. */
  kept: { readonly since: number; readonly datagram: Extract<EngineInput, { type: 'datagram' }> }[] = [];
  /**
   * The duration of each save; saves are sequential. With `Infinity` they never finish. Defaults to the cluster option.
   */
  saveMs: number | undefined;
  savesDoneAt = 0;
  wakeAt = Number.MAX_SAFE_INTEGER;
  generation = 0;
  sameInstant = 0;
  lastTick = -1;
  diskWorks = true;
  configuration: Configuration;
  view: View | undefined;
  active = false;
  quorum = 'lost';
  handles = new Map<number, Uint8Array>();
  readonly views: { at: number; view: View }[] = [];
  readonly activations: { at: number; number: number; members: string }[] = [];
  readonly quorums: { at: number; state: string; exclusiveAfterMs?: number }[] = [];
  readonly deliveries: Delivery[] = [];
  readonly reports: { at: number; event: string; fields: Readonly<Record<string, unknown>> }[] = [];
  readonly rejected: { handle: number; reason: string }[] = [];
  readonly unreliable: string[] = [];
  hasLeft = false;
  drained = 0;

  constructor(id: NodeId, configuration: Configuration) {
    this.id = id;
    this.configuration = configuration;
  }
}

export class Cluster {
  readonly options: ClusterOptions;
  readonly random: Random;
  readonly machines = new Map<NodeId, Machine>();
  readonly laws: Laws;
  readonly #queue = new Queue();
  readonly #seal: Seal;
  readonly #carrier: Carrier | undefined;
  now = 0;
  loss: number;
  duplicate: number;
  delayMs: readonly [number, number];
  /** Blocked paths, as `from>to` or `from>to/link`. */
  readonly cuts = new Set<string>();
  filter: Filter | undefined;
  #messages = 0;
  datagrams = 0;
  steps = 0;
  /** Called after each effect of each node. */
  watch: ((machine: Machine, effect: EngineEffect) => void) | undefined;

  constructor(options: ClusterOptions) {
    this.options = options;
    this.random = seededRandom(options.seed ?? 1);
    this.loss = options.loss ?? 0;
    this.duplicate = options.duplicate ?? 0;
    this.delayMs = options.delayMs ?? [0, 1];
    this.filter = options.filter;
    this.#seal = options.seal ?? identitySeal;
    this.laws = new Laws(options.nodes);
    this.#checkExclusive();
    const nodes = Array.from({ length: options.nodes }, (_, index) => index + 1);
    for (const self of nodes) {
      this.machines.set(
        self,
        new Machine(self, {
          clusterName: 'test',
          self,
          nodes,
          keys: [aKey(1)],
          links: options.links ?? [aLink(0)],
          linkMode: options.linkMode ?? 'passive',
          timing: timingProfiles.lan,
          messageBytesMax: 1024 * 1024,
          protocol: protocolRange,
          ...options.configuration,
        }),
      );
    }
    this.#carrier = options.carrier?.(this);
  }

  #checkExclusive(): void {
    const paused = new Set(this.up.filter(({ pausedUntil }) => pausedUntil >= 0).map(({ runKey }) => runKey));
    this.laws.exclusive(this.now, (run) => !paused.has(run));
    this.at(this.now + 10, () => this.#checkExclusive());
  }

  machine(id: NodeId): Machine {
    return this.machines.get(id) as Machine;
  }

  /** Adds a machine with any configuration. `id` identifies it in the harness and may differ from its node id. */
  addMachine(id: NodeId, configuration: Configuration): Machine {
    const machine = new Machine(id, configuration);
    this.machines.set(id, machine);
    return machine;
  }

  get up(): Machine[] {
    return [...this.machines.values()].filter(({ engine }) => engine !== undefined);
  }

  at(time: number, run: () => void): void {
    this.#queue.add(Math.max(time, this.now), run);
  }

  start(id: NodeId): void {
    const machine = this.machine(id);
    if (machine.engine !== undefined) return;
    const wall = (1_700_000_000_000 + this.now) as Epoch;
    machine.engine = (this.options.makeEngine ?? createEngine)({
      configuration: machine.configuration,
      seal: this.#seal,
      random: seededRandom((this.options.seed ?? 1) * 1000 + id + 31 * machine.generation),
      quorum: this.options.policy?.(machine.configuration.nodes) ?? majorityPolicy(machine.configuration.nodes),
      ...(machine.saved === undefined ? {} : { saved: machine.saved }),
      wall,
      now: this.now as Instant,
    });
    machine.generation += 1;
    machine.view = undefined;
    machine.active = false;
    machine.quorum = 'lost';
    machine.handles = new Map();
    machine.savesDoneAt = 0;
    machine.inbox = [];
    machine.kept = [];
    machine.pausedUntil = -1;
    machine.wakeAt = Number.MAX_SAFE_INTEGER;
    machine.hasLeft = false;
    machine.runKey = `${machine.configuration.self}@${Math.max((machine.saved?.incarnation ?? 0) + 1, wall)}`;
    this.laws.started(machine.configuration.self, machine.runKey);
    this.#carrier?.started(machine);
    this.input(machine, { type: 'tick' });
  }

  startAll(): this {
    for (const id of this.machines.keys()) this.start(id);
    return this;
  }

  crash(id: NodeId): void {
    const machine = this.machine(id);
    if (machine.engine !== undefined) this.#carrier?.ended(machine);
    machine.engine = undefined;
    machine.generation += 1;
    this.laws.crashed(machine.runKey);
  }

  /** Pauses the machine. Its inputs are queued until it resumes. */
  pause(id: NodeId, ms: number): void {
    const machine = this.machine(id);
    if (machine.engine === undefined || machine.pausedUntil > this.now) return;
    machine.pausedUntil = this.now + ms;
    const { generation } = machine;
    this.at(machine.pausedUntil, () => {
      if (machine.generation !== generation || machine.engine === undefined) return;
      machine.pausedUntil = -1;
      const inbox = machine.inbox;
      machine.inbox = [];
      for (const run of inbox) run();
      this.#wake(machine, generation);
    });
  }

  cut(from: NodeId, to: NodeId, link?: number): void {
    this.cuts.add(link === undefined ? `${from}>${to}` : `${from}>${to}/${link}`);
  }

  cutBoth(a: NodeId, b: NodeId, link?: number): void {
    this.cut(a, b, link);
    this.cut(b, a, link);
  }

  partition(...sides: readonly (readonly NodeId[])[]): void {
    for (const side of sides) {
      for (const other of sides) {
        if (side !== other) for (const a of side) for (const b of other) this.cut(a, b);
      }
    }
  }

  heal(): void {
    this.cuts.clear();
  }

  /** Submits a message whose body identifies the submission, and returns its handle. */
  submit(id: NodeId, service: Service = 'agreed', size = 0): number {
    const machine = this.machine(id);
    this.#messages += 1;
    const handle = this.#messages;
    if (machine.engine === undefined || machine.pausedUntil > this.now) return 0;
    const body = Buffer.alloc(Math.max(size, 24), 46);
    body.write(`m${id}.${machine.generation}.${handle};`, 'latin1');
    machine.handles.set(handle, body);
    this.laws.submitted(machine.runKey, body, machine.view?.tag);
    this.input(machine, { type: 'submit', handle, service, body });
    return handle;
  }

  input(machine: Machine, input: EngineInput): void {
    const { engine } = machine;
    if (engine === undefined) return;
    const kept = input.type === 'tick' && engine.isHeartbeatPrepared(this.now as Instant) ? [] : machine.kept.splice(0);
    for (const { since, datagram } of kept) this.input(machine, { ...datagram, waitedMs: this.now - since });
    this.steps += 1;
    const effects = engine.step(input, this.now as Instant);
    for (const effect of effects) this.#effect(machine, effect);
    this.#schedule(machine);
  }

  #schedule(machine: Machine): void {
    const { engine, generation } = machine;
    if (engine === undefined) return;
    const at = Math.max(engine.wakeAt(), this.now);
    if (at >= machine.wakeAt) return;
    machine.wakeAt = at;
    this.at(at, () => {
      if (machine.wakeAt === at) this.#wake(machine, generation); // otherwise an earlier wake-up has replaced this one
    });
  }

  #wake(machine: Machine, generation: number): void {
    if (machine.generation !== generation || machine.engine === undefined) return;
    machine.wakeAt = Number.MAX_SAFE_INTEGER;
    if (machine.pausedUntil > this.now) return; // it is woken when it resumes
    if (machine.engine.wakeAt() <= this.now) {
      machine.sameInstant = machine.lastTick === this.now ? machine.sameInstant + 1 : 0;
      machine.lastTick = this.now;
      if (machine.sameInstant > 5000) throw new Error(`node ${machine.id} requests ticks endlessly at ${this.now}`);
      this.input(machine, { type: 'tick' });
    } else this.#schedule(machine);
  }

  #effect(machine: Machine, effect: EngineEffect): void {
    if (effect.type !== 'save') return this.#carryOut(machine, effect);
    const { generation, saveMs = this.random.integer((this.options.saveMs ?? 2) + 1) } = machine;
    if (saveMs === Infinity) return;
    machine.savesDoneAt = Math.max(machine.savesDoneAt, this.now) + saveMs;
    this.at(machine.savesDoneAt, () => {
      if (machine.generation !== generation) return;
      machine.saved = effect.record;
      this.whenAwake(machine, () => this.input(machine, { type: 'saved', token: effect.token }));
    });
  }

  /** Runs `run` as soon as the machine is not paused. Does nothing if its engine is down. */
  whenAwake(machine: Machine, run: () => void): void {
    if (machine.engine === undefined) return;
    if (machine.pausedUntil > this.now) machine.inbox.push(run);
    else run();
  }

  #carryOut(machine: Machine, effect: EngineEffect): void {
    if (effect.type === 'transmit') {
      this.#transmit(machine, effect);
      return;
    }
    this.laws.effect(machine.runKey, effect, this.now);
    this.watch?.(machine, effect);
    switch (effect.type) {
      case 'view':
        machine.view = effect.view;
        machine.active = false;
        machine.views.push({ at: this.now, view: effect.view });
        break;
      case 'viewActive':
        machine.active = true;
        machine.activations.push({
          at: this.now,
          number: effect.view.number,
          members: (machine.view?.members ?? []).map(({ node }) => node).toString(),
        });
        break;
      case 'quorum':
        if (effect.state.state === 'held') this.#checkReserved(machine, effect.state.view.number);
        machine.quorum = effect.state.state;
        machine.quorums.push({ at: this.now, ...effect.state });
        break;
      case 'deliver':
        machine.deliveries.push({
          at: this.now,
          view: effect.view.number,
          sequence: effect.sequence,
          origin: effect.origin,
          text: Buffer.from(effect.body.subarray(0, 24)).toString('latin1'),
          transitional: effect.transitional,
          ...(effect.isUnconfirmed === true ? { isUnconfirmed: true } : {}),
        });
        break;
      case 'accepted':
      case 'rejected': {
        const body = machine.handles.get(effect.handle);
        if (body !== undefined) this.laws.fate(body, effect.type);
        machine.handles.delete(effect.handle);
        if (effect.type === 'rejected') machine.rejected.push({ handle: effect.handle, reason: effect.reason });
        break;
      }
      case 'storeDurable': {
        const { generation } = machine;
        this.at(this.now + 1 + this.random.integer(3), () => {
          if (machine.generation !== generation) return;
          if (machine.diskWorks) this.laws.persisted(machine.id, effect.view, effect.sequence);
          this.whenAwake(machine, () => {
            this.input(machine, {
              type: 'persisted',
              view: effect.view,
              sequence: effect.sequence,
              ok: machine.diskWorks,
            });
          });
        });
        break;
      }
      case 'unreliable':
        machine.unreliable.push(Buffer.from(effect.body).toString('latin1'));
        break;
      case 'report':
        machine.reports.push({ at: this.now, event: effect.event, fields: effect.fields });
        break;
      case 'left':
        machine.hasLeft = true;
        this.crash(machine.id);
        break;
      case 'restart':
        machine.saved = effect.record;
        this.crash(machine.id);
        this.at(this.now + 1, () => this.start(machine.id));
        break;
      case 'drained':
        machine.drained += 1;
        break;
      default:
        break;
    }
  }

  /** A view holds quorum only if the records of a quorum of its members reserve its number. */
  #checkReserved({ id, view, engine }: Machine, number: number): void {
    if (this.options.policy !== undefined || view === undefined) return;
    const machines = [...this.machines.values()];
    const reserving = view.members.filter(({ node }) =>
      machines.some(
        ({ configuration, saved }) =>
          configuration.self === node && saved !== undefined && saved.highestNumber + reservedViews >= number,
      ),
    );
    const needed = engine?.status(this.now as Instant).quorum.decision?.needed ?? 0;
    if (reserving.length < needed)
      throw new LawBroken(`quorum: ${id} holds quorum in ${number}, which only ${reserving.length} disks reserve`);
  }

  #transmit(machine: Machine, datagram: Transmission): void {
    if (this.#carrier !== undefined) return this.#carrier.transmit(machine, datagram);
    const { link, to, bytes } = datagram;
    const via = to === 'multicast' ? 'multicast' : 'unicast';
    for (const receiver of this.machines.values()) {
      if (receiver === machine) continue;
      if (to !== 'multicast' && (to.host !== `node${receiver.id}` || to.port !== this.#portOf(receiver.id, link)))
        continue;
      this.send(machine.id, receiver.id, link, via, bytes);
    }
  }

  #portOf(id: NodeId, link: number): number {
    return this.options.portOf?.(id) ?? 5400 + link;
  }

  /** Puts a datagram on the wire. Tests also use this to forge or replay datagrams. */
  send(from: NodeId, to: NodeId, link: number, via: 'multicast' | 'unicast', bytes: Uint8Array): void {
    const pair = `${from}>${to}`;
    if (this.cuts.has(pair) || this.cuts.has(`${pair}/${link}`)) return;
    const filtered = this.filter?.(from, to, link, via, bytes) ?? true;
    if (filtered === false) return;
    const sent = filtered === true ? bytes : filtered;
    const copies = this.duplicate > 0 && this.random.integer(10_000) < this.duplicate * 10_000 ? 2 : 1;
    for (let copy = 0; copy < copies; copy++) {
      if (this.loss > 0 && this.random.integer(10_000) < this.loss * 10_000) continue;
      const [least, spread] = this.delayMs;
      this.at(this.now + least + this.random.integer(spread + 1), () => this.arrive(from, to, link, via, sent));
    }
  }

  arrive(from: NodeId, to: NodeId, link: number, via: 'multicast' | 'unicast', bytes: Uint8Array): void {
    const receiver = this.machine(to);
    this.datagrams += 1;
    const datagram = {
      type: 'datagram',
      link,
      via,
      from: { host: `node${from}`, port: this.#portOf(from, link) },
      bytes: bytes.slice(),
    } as const;
    if (canWait(bytes) && this.options.isHasty !== true && receiver.engine !== undefined)
      receiver.kept.push({ since: this.now, datagram });
    else this.whenAwake(receiver, () => this.input(receiver, datagram));
  }

  /** Advances time by `ms` milliseconds. */
  run(ms: number): this {
    const end = this.now + ms;
    for (let next = this.#queue.next; next !== undefined && next.at <= end; next = this.#queue.next) {
      this.#queue.take();
      this.now = Math.max(this.now, next.at);
      next.run();
    }
    this.now = end;
    return this;
  }

  /** Runs until `condition` holds. Returns the elapsed milliseconds, or undefined if `limit` is exceeded. */
  runUntil(condition: () => boolean, limit: number): number | undefined {
    const start = this.now;
    while (!condition()) {
      const next = this.#queue.next;
      if (next === undefined || next.at > start + limit) return undefined;
      this.#queue.take();
      this.now = Math.max(this.now, next.at);
      next.run();
    }
    return this.now - start;
  }

  /** Whether all running nodes share one active view of exactly themselves, with quorum if they are a majority. */
  isSettled(): boolean {
    const up = this.up;
    const [first] = up;
    if (first?.view === undefined) return up.length === 0;
    const { tag, members } = first.view;
    if (members.length !== up.length) return false;
    const isQuorate = 2 * up.length > this.machines.size;
    return up.every(
      ({ view, active, quorum }) =>
        active &&
        view !== undefined &&
        view.tag.number === tag.number &&
        view.tag.hash === tag.hash &&
        (!isQuorate || quorum === 'held'),
    );
  }

  finish(): void {
    this.laws.finish(new Set(this.up.map(({ runKey }) => runKey)));
  }
}
