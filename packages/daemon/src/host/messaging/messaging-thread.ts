/**
 * The messaging thread. It owns the sockets, the engine and the membership record, so that nothing else in the daemon,
 * such as parsing a large CIB, can delay heartbeats.
 *
 * Datagrams are collected while callbacks run and are processed together once per turn of the event loop, after the
 * sockets were read. The tick comes last, so that the engine never considers a peer silent while its datagrams are
 * still unread. Effects are executed in order. The membership record is saved in the background, because this thread
 * must never wait for a disk.
 *
 * When idle, the thread wakes only for its own heartbeats. Every fourth one also reads non-urgent datagrams, and checks
 * the links and the main thread's liveness.
 */
import { join } from 'node:path';
import { parentPort, workerData } from 'node:worker_threads';
import { type Instant, SystoleError } from '@systole/kernel';
import { cryptoSeal, type Departure, type EngineEffect, type EngineInput } from '@systole/messaging';
import { FlightRecorder } from '@systole/node';
import { Alarm, SleepWatch, systemClock } from '@systole/linux/system/clock';
import { strongRandom } from '@systole/linux/system/random';
import { uptimeMs, writeRenewal } from '../leases/renewal.ts';
import type { QuorumDeviceTransport } from '../quorum-device/device-transport.ts';
import { isSameDevice, openDevice, type QuorumDeviceOptions } from '../quorum-device/open-device.ts';
import {
  aliveWord,
  holdsQuorum,
  quorumWord,
  readClocks,
  recordTurn,
  renewalWord,
  type Shared,
} from './shared-state.ts';
import type {
  FromThread,
  MessagingCounters,
  MessagingThreadData,
  StatusReport,
  ThreadInput,
  ToThread,
} from './thread-protocol.ts';
import { collectIfQuick, freeMemory } from '@systole/linux/system/free-memory';
import { networkEvents } from '@systole/linux/native/network-events';
import { becomeRealtime } from '@systole/linux/native/realtime';
import { writeLastRecording, writeRecording } from './recordings.ts';
import { stateDirectoryError } from '../storage/record-store.ts';
import { SlotRecord } from '../storage/slot-record.ts';
import { useAddresses } from '../names/known-addresses.ts';
import { MembershipWriter } from './membership-writer.ts';
import { LinkMonitor } from './link-monitor.ts';
import { CorosyncLink } from '../corosync/corosync-link.ts';
import type { Datagram, LinkSockets, Outgoing } from './udp.ts';

/** After a longer turn, datagrams may be waiting unread, so no peer is considered silent until they are read. */
const backlogAfterMs = 75;
/** libuv reads a socket at most this many times per turn. Fewer reads mean that the socket is empty. */
const readsATurn = 32;
/** Maximum number of queued datagrams. Further ones are dropped, as by a full socket buffer. */
const inboxMax = 4096;
const statusEveryMs = 1000;
/** How long a due status waits for a heartbeat's turn before the thread wakes just to send it. */
const statusWaitsMs = 250;
/** Interval for passing the wall clock to the engine and for checking the links. */
const slowChecksEveryMs = 1000;
/** After a later wake-up, the sockets must be read before anything is sent. */
const onTimeMs = 2;
/** A recording of a node loss is written after this delay, to include the aftermath, and at most once a minute. */
const recordAfterMs = 3000;
const recordAgainMs = 60_000;
/** One for a node loss and one requested by an operator. */
const recordingsInProgressMax = 2;
/** Garbage collection interval. In this time an idle node discards about 2 MB of recorder pages. */
const collectEveryMs = 240_000;

/** The interval between renewals of the services' leases, during a burst of messages and with slow heartbeats. */
const renewEveryMs = { min: 25, max: 100 };

const tick = { type: 'tick' } as const;

const port = parentPort;
if (port === null) throw new Error('messaging must run as a worker thread of the daemon');
const post = (message: FromThread): void => port.postMessage(message);

/** The transport: UDP sockets or Corosync. */
type Carrier = Pick<LinkMonitor, 'configure' | 'readAside' | 'send' | 'rejoin'> &
  Partial<Pick<LinkMonitor, 'checkIfNeeded'>>;

class MessagingLoop {
  readonly #engine: FlightRecorder;
  readonly #writer: MembershipWriter;
  readonly #shared: Shared;
  /** The directory for recordings. */
  readonly #recordings: string;
  #recordedAt = -Infinity;
  #recordingsInProgress = 0;
  readonly #alarm: Alarm;
  #wakeAt = 0;
  #links: Carrier | undefined;
  #device: QuorumDeviceTransport | undefined;
  #deviceOptions: QuorumDeviceOptions | undefined;
  #inbox: ThreadInput[] = [];
  /** The view that the main thread will be in once it has read all messages from this thread. */
  #viewNumber = 0;
  #isScheduled = false;
  #effects: EngineEffect[] = [];
  #isBacklogged = false;
  /** The number of socket reads since the last turn, each of one or more datagrams. */
  #reads = 0;
  #lastTurn: Instant = systemClock.now();
  readonly #sleep = new SleepWatch(systemClock);
  #statusSentAt = -Infinity;
  #slowChecksAt = -Infinity;
  #renewedAt = -Infinity;
  /** The last value of the main thread's liveness counter. */
  #alive = -1;
  #outgoing: EngineEffect[] = [];
  /** Datagrams to send at the end of this turn, by link. The Corosync transport combines them into one message. */
  readonly #datagrams = new Map<number, Outgoing[]>();
  readonly counters: MessagingCounters = {
    datagramsIn: 0,
    datagramsOut: 0,
    datagramsDropped: 0,
    bytesIn: 0,
    bytesOut: 0,
    turns: 0,
    longestTurnMs: 0,
    savesFailed: 0,
    longestSaveMs: 0,
  };

  constructor(engine: FlightRecorder, record: SlotRecord, shared: Shared, recordings: string) {
    this.#engine = engine;
    this.#shared = shared;
    this.#recordings = recordings;
    this.#writer = new MembershipWriter(record, {
      saved: (token) => this.give({ type: 'saved', token }),
      problem: (text) => post({ type: 'problem', text }),
      counters: this.counters,
    });
    this.#alarm = new Alarm(() => this.#wake());
  }

  begin(links: Carrier, device: QuorumDeviceOptions | undefined): void {
    this.#links = links;
    this.#useDevice(device);
    this.schedule();
  }

  /** Opens or closes the connection to the quorum device, if that has changed. */
  #useDevice(options: QuorumDeviceOptions | undefined): void {
    if (isSameDevice(options, this.#deviceOptions)) return;
    if (this.#device !== undefined) post({ type: 'arbiters', areBehind: false });
    if (this.#device !== undefined) post({ type: 'deviceProblem', problem: undefined });
    this.#device?.close();
    this.#deviceOptions = options;
    this.#device =
      options &&
      openDevice(options, this.#engine.status(systemClock.now()).incarnation, strongRandom, {
        give: (input) => this.give(input),
        behind: (areBehind) => post({ type: 'arbiters', areBehind }),
        problemChanged: (problem) => post({ type: 'deviceProblem', problem }),
        voteChanged: (vote, reason) => post({ type: 'device', vote, reason }),
      });
  }

  /** Queues the datagrams from one socket read. */
  read(datagrams: readonly Datagram[]): void {
    this.#reads += 1;
    for (const datagram of datagrams) {
      this.counters.datagramsIn += 1;
      this.counters.bytesIn += datagram.bytes.length;
      if (this.#inbox.length >= inboxMax) this.counters.datagramsDropped += 1;
      else this.give(datagram);
    }
  }

  give(input: EngineInput): void {
    this.#inbox.push({ input });
    this.schedule();
  }

  take(message: ToThread): void {
    const now = systemClock.now();
    switch (message.type) {
      case 'inputs':
        this.#inbox.push(...message.inputs);
        break;
      case 'links':
        void this.#links?.configure(message.links).then(() => post({ type: 'linksOpen', id: message.id }));
        break;
      case 'record':
        void this.record('requested by an operator').then(
          (path) => post({ type: 'recorded', id: message.id, path }),
          (error: Error) => post({ type: 'recorded', id: message.id, problem: error.message }),
        );
        break;
      case 'addresses':
        useAddresses(message.addresses);
        break;
      case 'flush':
        void Promise.all([this.#writer.close(), this.#device?.released?.()]).then(() => post({ type: 'flushed' }));
        break;
      case 'reconfigure':
        this.#effects.push(...this.#engine.reconfigure(message.setup, now));
        this.#useDevice(message.device);
        this.#device?.useKeys(message.setup.configuration.keys);
        break;
    }
    this.schedule();
  }

  schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    setImmediate(() => this.#turn());
  }

  /** Handles the timer. If it is on time, the event loop has just read the sockets, so the turn can run directly. */
  #wake(): void {
    if (this.#isScheduled || systemClock.now() - this.#wakeAt > onTimeMs) return this.schedule();
    this.#turn();
  }

  sendStatus(): void {
    this.#statusSentAt = systemClock.now();
    const report: StatusReport = { status: this.#engine.status(systemClock.now()), counters: this.counters };
    post({ type: 'status', json: JSON.stringify(report) });
  }

  #turn(): void {
    this.#isScheduled = false;
    const begin = systemClock.now();
    const clocks = readClocks(); // before the check for a suspend, so that a later one invalidates the shared state
    const inbox = this.#inbox;
    this.#inbox = [];
    // Check for a suspend before reading datagrams, which do not show how long they waited in the socket.
    const wallAheadMs = this.#sleep.check();
    if (wallAheadMs > 0) this.#step({ input: { type: 'clockStepped', wallAheadMs } });
    this.#noteBacklog(begin);
    if (inbox.length > 0 || !this.#engine.isHeartbeatPrepared(begin)) this.#pollSources(begin);
    for (const one of inbox) this.#step(one);
    // The main thread checks commands against the status, so it must learn of an old lease in this turn.
    if (inbox.some(({ input }) => 'oldLeaseUntil' in input)) this.#statusSentAt = -Infinity;
    // Frames are sent on a tick, so tick until nothing is due. The engine bounds the work of each round.
    for (let round = 0; round < 8 && this.#engine.wakeAt() <= systemClock.now(); round++) {
      this.#step({ input: tick });
    }
    recordTurn(this.#shared, Math.min(this.#engine.wakeAt() - begin, statusEveryMs + statusWaitsMs), clocks);
    this.#execute();
    const renewBy = this.#renewLeases(begin);
    this.#device?.update(this.#engine.status(systemClock.now()));
    const end = systemClock.now();
    this.#lastTurn = end;
    this.counters.turns += 1;
    this.counters.longestTurnMs = Math.max(this.counters.longestTurnMs, end - begin);
    if (end - this.#statusSentAt >= statusEveryMs) this.sendStatus();
    this.#wakeAt = Math.min(this.#engine.wakeAt(), renewBy, this.#statusSentAt + statusEveryMs + statusWaitsMs);
    this.#alarm.set(this.#wakeAt - systemClock.now());
  }

  /** Returns when the next renewal is due. */
  #renewLeases(now: Instant): number {
    const descriptor = Atomics.load(this.#shared.words, renewalWord);
    if (descriptor === 0) return Infinity;
    if (now - this.#renewedAt >= renewEveryMs.min) {
      const atMs = uptimeMs(); // before the check, so that a pause in between cannot extend a lease
      if (!holdsQuorum(this.#shared)) return now + renewEveryMs.max;
      writeRenewal(descriptor, atMs);
      this.#renewedAt = now;
    }
    return this.#renewedAt + renewEveryMs.max;
  }

  /** Polls the sources that do not wake this thread. */
  #pollSources(now: Instant): void {
    const datagrams = this.#links?.readAside() ?? [];
    const readAt = systemClock.now();
    for (const datagram of datagrams) {
      this.counters.datagramsIn += 1;
      this.counters.bytesIn += datagram.bytes.length;
      this.#step({ input: datagram }, readAt);
    }
    const alive = Atomics.load(this.#shared.words, aliveWord);
    if (alive !== this.#alive) this.#step({ input: { type: 'applicationAlive' } });
    this.#alive = alive;
    const isPeriodic = now - this.#slowChecksAt >= slowChecksEveryMs;
    this.#links?.checkIfNeeded?.(isPeriodic);
    if (!isPeriodic) return;
    this.#slowChecksAt = now;
    this.#step({ input: { type: 'wallClock', wall: systemClock.wall() } });
  }

  #step({ input, view }: ThreadInput, now = systemClock.now()): void {
    if (input.type === 'submit' && view !== undefined && view !== this.#viewNumber) {
      this.#effects.push({ type: 'rejected', handle: input.handle, reason: 'viewEnded' });
      return;
    }
    for (const effect of this.#stepped(input, now)) {
      this.#effects.push(effect);
      if (effect.type === 'view') this.#noteDepartures(effect.departed);
      if (effect.type === 'view') this.#viewNumber = effect.view.tag.number;
      if (effect.type === 'quorum')
        Atomics.store(this.#shared.words, quorumWord, effect.state.state === 'held' ? 1 : 0);
    }
  }

  /** Steps the engine. If an invariant fails, writes a recording before the error kills this thread. */
  #stepped(input: EngineInput, now: Instant): readonly EngineEffect[] {
    try {
      return this.#engine.step(input, now);
    } catch (error) {
      const lines = this.#engine.lines(`internal error: ${String(error)}`);
      post({
        type: 'problem',
        text: `internal error in messaging; recording: ${writeLastRecording(this.#recordings, lines, systemClock.wall())}`,
      });
      throw error;
    }
  }

  /** Schedules a recording when a member is lost without leaving gracefully, so that an operator can find out why. */
  #noteDepartures(departed: readonly Departure[]): void {
    const now = systemClock.now();
    if (departed.every(({ cause }) => cause === 'left') || now - this.#recordedAt < recordAgainMs) return;
    this.#recordedAt = now;
    const reason = `lost ${departed.map(({ node, cause }) => `${node} (${cause})`).join(', ')}`;
    setTimeout(
      () =>
        void this.record(reason).catch((error: Error) =>
          post({ type: 'problem', text: `could not write the recording: ${error.message}` }),
        ),
      recordAfterMs,
    );
  }

  /** Writes the flight recorder to a file and returns its path. */
  async record(reason: string): Promise<string> {
    // On a hung disk, each recording would occupy another thread of the pool.
    if (this.#recordingsInProgress >= recordingsInProgressMax)
      throw new Error(`earlier recordings are still being written to ${this.#recordings}`);
    this.#recordingsInProgress += 1;
    try {
      return await writeRecording(this.#recordings, this.#engine.lines(reason), systemClock.wall());
    } finally {
      this.#recordingsInProgress -= 1;
    }
  }

  #noteBacklog(now: Instant): void {
    const isMoreLikely = this.#reads >= readsATurn;
    this.#reads = 0;
    const isBacklogged = isMoreLikely && (this.#isBacklogged || now - this.#lastTurn > backlogAfterMs);
    if (isBacklogged === this.#isBacklogged) return;
    this.#isBacklogged = isBacklogged;
    this.#step({ input: { type: 'backlog', present: isBacklogged } });
    if (isBacklogged) this.schedule();
  }

  #execute(): void {
    for (const effect of this.#effects) this.#do(effect);
    this.#effects = [];
    for (const [link, datagrams] of this.#datagrams) this.#links?.send(link, datagrams);
    this.#datagrams.clear();
    if (this.#outgoing.length === 0) return;
    const effects = this.#outgoing;
    this.#outgoing = [];
    post({ type: 'effects', effects });
    if (effects.some(({ type }) => type === 'view' || type === 'quorum')) this.sendStatus();
  }

  #leaving(link: number): Outgoing[] {
    const datagrams = this.#datagrams.get(link) ?? [];
    this.#datagrams.set(link, datagrams);
    return datagrams;
  }

  #do(effect: EngineEffect): void {
    switch (effect.type) {
      case 'transmit':
        this.counters.datagramsOut += 1;
        this.counters.bytesOut += effect.bytes.length;
        this.#leaving(effect.link).push(effect);
        break;
      case 'rejoinGroup':
        this.#links?.rejoin(effect.link);
        break;
      case 'save':
        this.#writer.save(effect.record, effect.token);
        break;
      case 'deliver':
      case 'storeDurable':
      case 'unreliable':
        // Copy the body: posting a slice of a datagram would transfer its whole underlying buffer.
        this.#outgoing.push({ ...effect, body: new Uint8Array(effect.body) });
        break;
      case 'restart':
        this.#writer.save(effect.record);
        this.#outgoing.push(effect);
        break;
      default:
        this.#outgoing.push(effect);
    }
  }
}

/**
 * Opens the links. A missing address may appear later, but a port that is in use needs an operator, so that error is
 * returned if it affects all links.
 */
async function openLinks(monitor: LinkMonitor, links: readonly LinkSockets[]): Promise<string | undefined> {
  await monitor.configure(links);
  if (!links.every(({ link }) => monitor.problems.has(link) && !monitor.isWaiting(link))) return undefined;
  return [...monitor.problems].map(([link, text]) => `link ${link}: ${text}`).join('; ');
}

async function start(data: MessagingThreadData): Promise<void> {
  const { setup, links, corosync, directory, saved, isRealtime, shared, device } = data;
  const { record } = await SlotRecord.open(directory, 'membership').catch((error: unknown) => {
    throw error instanceof SystoleError ? error : stateDirectoryError(directory, error as Error);
  });
  const ports = { random: strongRandom, seal: cryptoSeal, wallClock: systemClock.wall };
  const engine = new FlightRecorder(setup, ports, saved, systemClock.now());
  const loop = new MessagingLoop(engine, record, shared, join(directory, 'recordings'));
  // Buffer inputs until the engine begins.
  const before: EngineInput[] = [];
  let give = (input: EngineInput): void => void before.push(input);
  const problemWith = (text: string): void => post({ type: 'problem', text });
  const carrier =
    corosync === undefined
      ? new LinkMonitor(
          {
            received: (datagrams) => loop.read(datagrams),
            failed: (link, code, host) =>
              give({ type: 'sendFailed', link, code, ...(host === undefined ? {} : { host }) }),
            changed: (link, up, mtu) => give({ type: 'linkChanged', link, up, mtu }),
            problem: problemWith,
          },
          (await networkEvents()).calls?.drain,
        )
      : new CorosyncLink(corosync, {
          give: (input) => (input.type === 'datagram' ? loop.read([input]) : give(input)),
          problem: problemWith,
          address: (address) => post({ type: 'address', address }),
        });
  const refusal = carrier instanceof CorosyncLink ? await carrier.open() : await openLinks(carrier, links);
  if (refusal !== undefined) {
    post({ type: 'failed', text: refusal });
    return;
  }
  const messagesBefore: ToThread[] = [];
  let take = (message: ToThread): unknown => messagesBefore.push(message);
  port?.on('message', (message: ToThread | { readonly type: 'begin' }) => {
    if (message.type !== 'begin') {
      take(message);
      return;
    }
    give = (input) => loop.give(input);
    loop.begin(carrier, device);
    for (const input of before.splice(0)) give(input);
    take = (later) => loop.take(later);
    for (const early of messagesBefore.splice(0)) loop.take(early);
  });
  freeMemory(); // no heartbeat is due yet, and at normal priority this delays no other real-time thread
  const scheduling = isRealtime ? await becomeRealtime() : 'ordinary, as configured';
  setInterval(collectIfQuick, collectEveryMs).unref();
  post({ type: 'started', status: engine.status(systemClock.now()), scheduling });
}

try {
  await start(workerData as MessagingThreadData);
} catch (error) {
  if (!(error instanceof SystoleError)) throw error;
  post({ type: 'failed', text: error.message }); // a SystoleError needs an operator; any other error is a bug
}
