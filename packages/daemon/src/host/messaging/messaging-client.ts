/**
 * The main thread's proxy for the messaging thread. Inputs are forwarded immediately, and their effects return as an
 * input of the node. The status is the last one received, at most about a second old.
 */
import { Worker } from 'node:worker_threads';
import { defined, type Instant, SystoleError } from '@systole/kernel';
import type { EngineEffect, EngineInput, EngineStatus } from '@systole/messaging';
import type { AddressTable, MessagingPort, MessagingSetup } from '@systole/node';
import type { QuorumDeviceOptions } from '../quorum-device/open-device.ts';
import { aliveWord, holdsQuorum, makeShared, renewalWord, type Shared } from './shared-state.ts';
import type {
  FromThread,
  MessagingCounters,
  MessagingThreadData,
  StatusReport,
  ThreadInput,
  ToThread,
} from './thread-protocol.ts';
import type { LinkSockets } from './udp.ts';
import { messagingHeap, optimizeSooner } from '../runtime/settings.ts';

const never = Number.MAX_SAFE_INTEGER as Instant;

interface RemoteEvents {
  readonly effects: (effects: readonly EngineEffect[]) => void;
  readonly problem: (text: string) => void;
  /** The quorum device's vote has changed. */
  readonly device: (vote: 'grant' | 'deny' | 'wait', reason: string) => void;
  /** Reports whether any arbiter still uses an older cluster key. */
  readonly arbiters: (areBehind: boolean) => void;
  /** The thread has died, which is fatal for the node. */
  readonly died: (error: Error) => void;
}

type DeviceFor = (setup: MessagingSetup) => QuorumDeviceOptions | undefined;

export class MessagingClient implements MessagingPort {
  readonly #worker: Worker;
  readonly #shared: Shared;
  /** The thread's last status, kept as JSON text until it is needed. */
  #report: StatusReport | string;
  #waiting: ThreadInput[] = [];
  /** This machine's address according to Corosync, if that is the transport and has reported it. */
  address: string | undefined;
  /** Why this node cannot use the quorum device, if that is the case. */
  deviceProblem: string | undefined;
  /** Returns the quorum device that belongs to a changed setup. */
  readonly #deviceFor: DeviceFor;
  /** A description of the thread's scheduling, for the log. */
  readonly scheduling: string;

  private constructor(
    worker: Worker,
    shared: Shared,
    started: Extract<FromThread, { type: 'started' }>,
    deviceFor: DeviceFor,
  ) {
    this.#deviceFor = deviceFor;
    this.#worker = worker;
    this.#shared = shared;
    this.#report = { status: started.status };
    this.scheduling = started.scheduling;
  }

  /** @throws SystoleError if a link cannot be opened. */
  static async start(
    setup: MessagingSetup,
    links: readonly LinkSockets[],
    {
      directory,
      saved,
      isRealtime,
      corosync,
    }: Pick<MessagingThreadData, 'directory' | 'saved' | 'isRealtime' | 'corosync'>,
    events: RemoteEvents,
    deviceFor: DeviceFor = () => undefined,
  ): Promise<MessagingClient> {
    const device = deviceFor(setup);
    const shared = makeShared();
    optimizeSooner();
    const worker = new Worker(new URL('./messaging-thread.ts', import.meta.url), {
      name: 'messaging',
      workerData: {
        setup,
        links,
        directory,
        ...defined({ saved, corosync }),
        isRealtime,
        shared,
        ...defined({ device }),
      } satisfies MessagingThreadData,
      resourceLimits: messagingHeap,
    });
    let address: string | undefined;
    const started = await new Promise<Extract<FromThread, { type: 'started' }>>((resolve, reject) => {
      worker.once('error', reject);
      worker.on('message', function first(message: FromThread) {
        if (message.type === 'address') address = message.address;
        if (message.type === 'problem') events.problem(message.text);
        if (message.type === 'failed') reject(new SystoleError('unavailable', message.text));
        if (message.type !== 'started') return;
        worker.off('message', first);
        worker.off('error', reject);
        resolve(message);
      });
    });
    const remote = new MessagingClient(worker, shared, started, deviceFor);
    remote.address = address;
    worker.on('error', (error: Error) => events.died(error));
    worker.on('exit', (code) => events.died(new Error(`the messaging thread exited with code ${code}`)));
    worker.on('message', (message: FromThread) => {
      Atomics.add(shared.words, aliveWord, 1); // a status arrives every second, so reading it doubles as this thread's liveness signal
      if (message.type === 'effects') events.effects(message.effects);
      else if (message.type === 'problem') events.problem(message.text);
      else if (message.type === 'address') remote.address = message.address;
      else if (message.type === 'deviceProblem') remote.deviceProblem = message.problem;
      else if (message.type === 'arbiters') events.arbiters(message.areBehind);
      else if (message.type === 'linksOpen') {
        remote.#opening.get(message.id)?.();
        remote.#opening.delete(message.id);
      } else if (message.type === 'recorded') remote.#recorded(message);
      else if (message.type === 'device') events.device(message.vote, message.reason);
      else if (message.type === 'status') remote.#report = message.json;
    });
    return remote;
  }

  /** Starts sending and receiving datagrams. */
  begin(): void {
    this.#worker.postMessage({ type: 'begin' });
  }

  get counters(): MessagingCounters | undefined {
    return this.#readReport().counters;
  }

  step(input: EngineInput, _now: Instant, view?: number): readonly EngineEffect[] {
    if (this.#waiting.length === 0) queueMicrotask(() => this.#flush());
    this.#waiting.push(view === undefined ? { input } : { input, view });
    return [];
  }

  wakeAt(): Instant {
    return never;
  }

  status(): EngineStatus {
    return this.#readReport().status;
  }

  #readReport(): StatusReport {
    if (typeof this.#report === 'string') this.#report = JSON.parse(this.#report) as StatusReport;
    return this.#report;
  }

  reconfigure(setup: MessagingSetup): readonly EngineEffect[] {
    this.#flush();
    this.#post({ type: 'reconfigure', setup, device: this.#deviceFor(setup) });
    return [];
  }

  isHeartbeatPrepared(): boolean {
    return false;
  }

  isQuorumHeldNow(): boolean {
    return holdsQuorum(this.#shared);
  }

  renewLeasesIn(descriptor: number | undefined): void {
    Atomics.store(this.#shared.words, renewalWord, descriptor ?? 0);
    if (descriptor !== undefined) this.#post({ type: 'inputs', inputs: [] }); // wakes the thread
  }

  /** Writes the flight recorder to a file and returns its path. @throws SystoleError if it cannot be written. */
  record(): Promise<string> {
    const id = this.#nextRecording++;
    const recording = Promise.withResolvers<string>();
    this.#recordings.set(id, recording);
    this.#post({ type: 'record', id });
    return recording.promise;
  }

  #recorded({ id, path, problem }: Extract<FromThread, { type: 'recorded' }>): void {
    const waiting = this.#recordings.get(id);
    this.#recordings.delete(id);
    if (path === undefined)
      waiting?.reject(new SystoleError('failed', `could not write the recording: ${problem ?? 'unknown'}`));
    else waiting?.resolve(path);
  }

  readonly #recordings = new Map<number, PromiseWithResolvers<string>>();
  #nextRecording = 1;

  /** Opens and closes sockets to match `links`. Resolves once that has been attempted. */
  useLinks(links: readonly LinkSockets[]): Promise<void> {
    const id = this.#nextOpening++;
    const open = new Promise<void>((resolve) => this.#opening.set(id, resolve));
    this.#post({ type: 'links', id, links });
    return open;
  }

  readonly #opening = new Map<number, () => void>();
  #nextOpening = 1;

  useAddresses(addresses: AddressTable): void {
    this.#post({ type: 'addresses', addresses });
  }

  /** Resolves once the last membership record is on disk or has failed. Never resolves if the disk hangs. */
  flushRecord(): Promise<void> {
    if (this.#worker.threadId < 0) return Promise.resolve(); // the thread has died
    this.#post({ type: 'flush' });
    return new Promise((resolve) => {
      this.#worker.on('message', ({ type }: FromThread) => (type === 'flushed' ? resolve() : undefined));
    });
  }

  async close(): Promise<void> {
    this.#worker.removeAllListeners();
    await this.#worker.terminate();
  }

  #flush(): void {
    const inputs = this.#waiting;
    this.#waiting = [];
    if (inputs.length > 0) this.#post({ type: 'inputs', inputs });
  }

  #post(message: ToThread): void {
    this.#worker.postMessage(message);
  }
}
