/**
 * Corosync in the place of a node's sockets. A process of its own speaks to it (`corosync-process.ts`), and `GroupCarrier` of
 * messaging decides what is sent and what the engine is told.
 *
 * Corosync that does not run is waited for: until then this node is alone, and so without quorum.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import process from 'node:process';
import { type EngineInput, GroupCarrier, type CarrierInput } from '@systole/messaging';
import { systemClock } from '@systole/linux/system/clock';
import { disagreements, type OwnFile } from './disagreements.ts';
import { type FromCorosync, FrameReader, messageFrame, newsIn } from './pipe-frames.ts';

export interface CorosyncSettings extends OwnFile {
  /** The name of the process group. */
  readonly group: string;
  readonly isRealtime: boolean;
}

interface CorosyncEvents {
  readonly give: (input: EngineInput) => void;
  readonly problem: (text: string) => void;
  /** This machine's address in Corosync's configuration. */
  readonly address: (address: string) => void;
}

/** The process has ended by itself: another one is started after so long. */
const againMs = 1000;
/** Said at the start, and by it the daemon ends: a person has to do something. */
const firstAnswerMs = 5000;

type Outgoing = Extract<CarrierInput, { type: 'send' }>['datagrams'];

export class CorosyncLink {
  readonly #settings: CorosyncSettings;
  readonly #events: CorosyncEvents;
  readonly #carrier = new GroupCarrier();
  #process: ChildProcess | undefined;
  /** Why this node may not take part; undefined: it may. */
  #refusal: string | undefined;
  #answered: () => void = () => undefined;
  #isOpen = false;

  constructor(settings: CorosyncSettings, events: CorosyncEvents) {
    this.#settings = settings;
    this.#events = events;
  }

  /** Answers with what keeps this node from taking part, whatever Corosync does later. */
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
    const words = ['--single-threaded', program, group, ...(isRealtime ? ['realtime'] : [])];
    const child = spawn(process.execPath, words, { stdio: ['pipe', 'pipe', 'inherit'] });
    const frames = new FrameReader((kind, body) => this.#hear(newsIn(kind, body)));
    child.stdout.on('data', (bytes: Buffer) => frames.read(bytes));
    child.stdin.on('error', () => undefined); // its end is told below
    child.on('error', (error) => this.#events.problem(`corosync: no process for it: ${error.message}`));
    child.on('close', () => {
      if (this.#process !== child) return;
      this.#process = undefined;
      if (this.#carrier.isJoined) this.#step({ type: 'ended' });
      setTimeout(() => this.#start(), againMs).unref();
    });
    this.#process = child;
  }

  /** Never done without the event loop. */
  send(_link: number, datagrams: Outgoing): boolean {
    this.#step({ type: 'send', datagrams });
    return false;
  }

  #hear(news: FromCorosync): void {
    if (news.type === 'problem') {
      this.#events.problem(`corosync: ${news.text}: this node is alone until it runs`);
      this.#answered();
    } else if (news.type === 'unusable') {
      this.#refusal = `corosync: ${news.text}`;
      this.#answered();
    } else if (news.type === 'joined') {
      this.#joined(news);
      this.#answered();
    } else if (this.#refusal === undefined) this.#step(news);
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
          `corosync: process ${id} on its node ${machine} writes into the group ${this.#settings.group} and is none of ours; ignored`,
        );
      }
    }
  }

  // What sockets have, and this has not.

  configure(): Promise<void> {
    return Promise.resolve();
  }

  readAside(): readonly never[] {
    return [];
  }

  rejoin(): void {
    // There is one way to all.
  }
}
