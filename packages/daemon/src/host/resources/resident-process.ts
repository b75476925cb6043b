/** One run of the resident process, `systole-agents`: starts it, exchanges messages with it, and kills it if it hangs. */
import { Socket } from 'node:net';
import type { Writable } from 'node:stream';
import { describeProcessEnd, messageReader, type ResidentReply, type ResidentRequest } from '@systole/ra';
import { sendSignal } from '@systole/linux/processes/killed-processes';
import type { Launch } from '@systole/linux/processes/launch';
import { endProtection } from '@systole/linux/processes/oom-protection';
import type { Logger } from '@systole/linux/system/log';
import { RunningTimeout } from '@systole/linux/system/running-timeout';

/** While calls are in progress, the process is pinged this often. It has stalled if a ping is unanswered at the next. */
const pingEveryMs = 500;
/** A stall of this length is a hang. An overloaded machine may need longer to start Node.js. */
const hangMs = 5000;
const startMaxMs = 15_000;
/** A killed process runs no more code, even if a thread is stuck in the kernel and delays its exit. */
const exitWaitMs = 500;
/** The characters of standard error that are logged after a crash. */
const errorOutputMax = 2000;

export interface ResidentEvents {
  readonly ready: () => void;
  readonly message: (reply: Exclude<ResidentReply, { readonly type: 'pong' }>) => void;
  readonly stalled: () => void;
  /** It has answered a ping. */
  readonly responded: () => void;
  /** The last event. */
  readonly lost: () => void;
  readonly isBusy: () => boolean;
}

interface ResidentProcessParts {
  readonly launch: Launch;
  readonly log: Logger;
  readonly program: string;
  readonly environment: Readonly<Record<string, string>>;
  readonly started: (pid: number) => void;
  readonly exited: (pid: number) => void;
}

export class ResidentProcess {
  readonly #parts: ResidentProcessParts;
  readonly #events: ResidentEvents;
  readonly #pid: number | undefined;
  readonly #input: Writable | undefined;
  /** If the daemon itself was busy, the reply is still in the pipe when the timer fires. */
  readonly #pingTimer = new RunningTimeout(() => void setImmediate(() => this.#ping()));
  #state: 'starting' | 'ready' | 'killed' | 'over' = 'starting';
  #isSupervised = false;
  /** Undefined unless a ping is unanswered. */
  #silentMs: number | undefined;
  #errorOutput = '';

  constructor(parts: ResidentProcessParts, events: ResidentEvents) {
    this.#parts = parts;
    this.#events = events;
    const { launch, program: path, environment } = parts;
    const child = launch({ path, arguments: [], environment, hasInput: true }, (end) =>
      this.#lose(describeProcessEnd(end)),
    );
    this.#pid = child.pid;
    this.#input = child.stdin?.on('error', () => undefined); // its exit is reported
    if (child.pid === undefined) return;
    endProtection(child.pid);
    parts.started(child.pid);
    const read = messageReader((reply) => this.#receive(reply as ResidentReply));
    const output = child.stdout?.listen().on('data', (text: string) => this.#read(read, text));
    const errors = child.stderr?.listen().on('data', (text: string) => {
      this.#errorOutput = (this.#errorOutput + text).slice(-errorOutputMax);
    });
    for (const stream of [output, errors]) {
      stream?.setEncoding('utf8').on('error', () => undefined);
      if (stream instanceof Socket) stream.unref();
    }
    this.#ping();
  }

  get isReady(): boolean {
    return this.#state === 'ready';
  }

  get #isDead(): boolean {
    return this.#state === 'killed' || this.#state === 'over';
  }

  send(request: ResidentRequest): void {
    if (this.#isDead) return;
    this.#input?.write(`${JSON.stringify(request)}\n`);
    if (this.#isSupervised) return;
    this.#isSupervised = true;
    this.#pingTimer.set(pingEveryMs);
  }

  kill(reason: string): void {
    if (this.#isDead) return;
    this.#state = 'killed';
    this.#errorOutput = reason;
    if (this.#pid !== undefined) sendSignal(this.#pid, 'SIGKILL');
    setTimeout(() => this.#lose('it was killed'), exitWaitMs).unref();
  }

  close(): void {
    if (this.#state === 'over') return;
    if (this.#pid !== undefined) sendSignal(this.#pid, 'SIGKILL');
    this.#release();
  }

  #read(read: (text: string) => void, text: string): void {
    try {
      read(text);
    } catch (error) {
      if (!(error instanceof SyntaxError)) throw error;
      this.kill('it sent an invalid message');
    }
  }

  #receive(reply: ResidentReply): void {
    if (this.#isDead) return;
    if (reply.type === 'pong') {
      this.#silentMs = undefined;
      this.#events.responded();
    } else this.#events.message(reply);
    if (this.#state === 'starting') {
      this.#state = 'ready';
      this.#events.ready();
    }
    if (this.#silentMs !== undefined || this.#events.isBusy()) return;
    this.#isSupervised = false;
    this.#pingTimer.clear();
  }

  #ping(): void {
    if (this.#isDead) return;
    this.#isSupervised = false;
    if (this.#silentMs === undefined) {
      this.#silentMs = 0;
      return this.send({ type: 'ping' });
    }
    this.#silentMs += pingEveryMs;
    const limitMs = this.#state === 'starting' ? startMaxMs : hangMs;
    if (this.#silentMs >= limitMs) return this.kill(`it did not respond for ${limitMs / 1000} s`);
    this.#events.stalled();
    this.#isSupervised = true;
    this.#pingTimer.set(pingEveryMs);
  }

  #lose(how: string): void {
    if (this.#state === 'over') return;
    const detail = this.#errorOutput.trim();
    this.#parts.log.warn(
      { event: 'resident.lost', pid: this.#pid },
      `systole-agents has exited (${how}${detail === '' ? '' : `: ${detail}`}); its operations are repeated`,
    );
    this.#release();
    this.#events.lost();
  }

  #release(): void {
    this.#state = 'over';
    this.#pingTimer.clear();
    this.#input?.destroy();
    if (this.#pid !== undefined) this.#parts.exited(this.#pid);
  }
}
