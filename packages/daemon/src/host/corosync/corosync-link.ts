/**
 * Uses Corosync as the transport instead of UDP sockets. A separate process talks to Corosync (`corosync-process.ts`),
 * and messaging's `GroupCarrier` decides what to send and what to pass to the engine.
 *
 * If Corosync is not running, the node waits for it. Until then it is alone and has no quorum.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import process from 'node:process';
import { type EngineInput, GroupCarrier, type CarrierInput } from '@systole/messaging';
import { systemClock } from '@systole/linux/system/clock';
import { disagreements, type OwnFile } from './disagreements.ts';
import { type FromCorosync, FrameReader, messageFrame, parseEventFrame } from './pipe-frames.ts';

export interface CorosyncSettings extends OwnFile {
  /** The name of the process group. */
  readonly group: string;
  readonly isRealtime: boolean;
}

interface CorosyncEvents {
  readonly give: (input: EngineInput) => void;
  readonly problem: (text: string) => void;
  /** Reports this machine's address in Corosync's configuration. */
  readonly address: (address: string) => void;
}

/** Delay before restarting the process after it has exited. */
const againMs = 1000;
/**
 * How long startup waits for the first reply. A refusal within this time stops the daemon, since it needs an operator.
 */
const firstAnswerMs = 5000;

type Outgoing = Extract<CarrierInput, { type: 'send' }>['datagrams'];

export class CorosyncLink {
  readonly #settings: CorosyncSettings;
  readonly #events: CorosyncEvents;
  readonly #carrier = new GroupCarrier();
  #process: ChildProcess | undefined;
  /** Why this node must not join, if that is the case. */
  #refusal: string | undefined;
  #answered: () => void = () => undefined;
  #isOpen = false;

  constructor(settings: CorosyncSettings, events: CorosyncEvents) {
    this.#settings = settings;
    this.#events = events;
  }

  /** Starts the process. Returns a permanent reason why this node cannot join, if there is one. */
  async open(): Promise<string | undefined> {
    const answered = new Promise<void>((resolve) => {
      this.#answered = resolve;
      setTimeout(resolve, firstAnswerMs).unref();
    });
    this.#start();
    await answered;
    this.#isOpen = true;
    return this.#refusal;
  }

  #start(): void {
    const { group, isRealtime } = this.#settings;
    const program = new URL('./corosync-process.ts', import.meta.url).pathname;
    const args = ['--single-threaded', '--', program, group, ...(isRealtime ? ['realtime'] : [])];
    const child = spawn(process.execPath, args, { stdio: ['pipe', 'pipe', 'inherit'] });
    const frames = new FrameReader((kind, body) => this.#handle(parseEventFrame(kind, body)));
    child.stdout.on('data', (bytes: Buffer) => frames.read(bytes));
    child.stdin.on('error', () => undefined); // handled on close
    child.on('error', (error) =>
      this.#events.problem(`corosync: cannot start the connector process: ${error.message}`),
    );
    child.on('close', () => {
      if (this.#process !== child) return;
      this.#process = undefined;
      if (this.#carrier.isJoined) this.#step({ type: 'ended' });
      setTimeout(() => this.#start(), againMs).unref();
    });
    this.#process = child;
  }

  send(_link: number, datagrams: Outgoing): void {
    this.#step({ type: 'send', datagrams });
  }

  #handle(event: FromCorosync): void {
    if (event.type === 'problem') {
      this.#events.problem(`corosync: ${event.text}: this node is isolated until Corosync is running`);
      this.#answered();
    } else if (event.type === 'unusable') {
      this.#refusal = `corosync: ${event.text}`;
      this.#answered();
    } else if (event.type === 'joined') {
      this.#joined(event);
      this.#answered();
    } else if (this.#refusal === undefined) this.#step(event);
  }

  #joined({ self, facts }: Extract<FromCorosync, { type: 'joined' }>): void {
    const { refusal, warnings } = disagreements(facts, self.machine, this.#settings);
    for (const text of warnings) this.#events.problem(`corosync: ${text}`);
    const address = facts.machines.find(({ machine }) => machine === self.machine)?.address;
    if (address !== undefined) this.#events.address(address);
    this.#refusal = refusal === undefined ? undefined : `corosync: ${refusal}`;
    if (this.#refusal === undefined) this.#step({ type: 'joined', self });
    else if (this.#isOpen) this.#events.problem(this.#refusal);
  }

  #step(input: CarrierInput): void {
    for (const effect of this.#carrier.step(input, systemClock.now())) {
      if (effect.type === 'multicast') this.#process?.stdin?.write(messageFrame(effect.bytes));
      else if (effect.type === 'give') this.#events.give(effect.input);
      else {
        const { machine, process: id } = effect.from;
        this.#events.problem(
          `corosync: ignoring process ${id} on Corosync node ${machine}, which sends to the group ${this.#settings.group} but is not a Systole daemon`,
        );
      }
    }
  }

  // The remaining methods apply only to sockets.

  configure(): Promise<void> {
    return Promise.resolve();
  }

  readAside(): readonly never[] {
    return [];
  }

  rejoin(): void {
    // Corosync has no multicast group to rejoin.
  }
}
