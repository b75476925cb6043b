/** Hosts a remote node's executor: feeds it local and network events, and executes its effects. */
import type { Socket } from 'node:net';
import { type Instant, unreachable } from '@systole/kernel';
import type { RemoteEffect, RemoteInput, RemoteNode, RemoteRecord } from '@systole/remote/remote-node';
import { AgentHost, type AgentHostParts, changesResource } from '../resources/agent-host.ts';
import { Alarm, type HostClock } from '@systole/linux/system/clock';
import { readFrames, sendFrame } from './remote-tls.ts';

interface ExecutorParts extends AgentHostParts {
  readonly remote: RemoteNode;
  readonly clock: HostClock;
  readonly save: (record: RemoteRecord) => Promise<void>;
  readonly resetSelf: (reason: string) => void;
}

export class Executor {
  readonly #parts: ExecutorParts;
  readonly #alarm: Alarm;
  readonly #agents: AgentHost;
  readonly #links = new Map<number, Socket>();
  readonly #asked = new Map<string, (answer: unknown) => void>();
  #inbox: RemoteInput[] = [];
  #isScheduled = false;
  #count = 0;
  #failed: ((error: unknown) => void) | undefined;

  constructor(parts: ExecutorParts) {
    this.#parts = parts;
    this.#alarm = new Alarm(() => this.#schedule());
    this.#agents = new AgentHost(parts, (input) => this.give(input));
  }

  /** Starts the executor. Rejects if an invariant is violated. */
  run(): Promise<never> {
    const failed = new Promise<never>((_, reject) => {
      this.#failed = reject;
    });
    for (const effect of this.#parts.remote.begin(this.#now())) this.#do(effect);
    this.#schedule();
    return failed;
  }

  /** Forwards an agent's call to the holder. Resolves to undefined if no member is connected. */
  ask(call: unknown): Promise<unknown> {
    this.#count += 1;
    const id = `ask${this.#count}`;
    return new Promise((resolve) => {
      this.#asked.set(id, resolve);
      this.give({ type: 'ask', id, call });
    });
  }

  give(input: RemoteInput): void {
    this.#inbox.push(input);
    this.#schedule();
  }

  close(): void {
    this.#alarm.clear();
    this.#agents.close();
    for (const socket of this.#links.values()) socket.destroy();
  }

  #now(): Instant {
    return this.#parts.clock.now();
  }

  /**
   * Accepts a member's connection. `intercept` may consume a message that is meant for the host, and returns whether it
   * did.
   */
  accept(socket: Socket, intercept?: (message: unknown) => boolean): void {
    this.#count += 1;
    const link = this.#count;
    this.#links.set(link, socket);
    const over = (reason: string): void => {
      socket.destroy();
      if (!this.#links.delete(link)) return;
      this.#parts.log.debug({ event: 'link.closed' }, reason);
      this.give({ type: 'disconnected', link });
    };
    socket.setNoDelay(true);
    readFrames(
      socket,
      (message) => {
        if (intercept?.(message) !== true) this.give({ type: 'received', link, message });
      },
      over,
    );
    socket.on('error', (error) => over(error.message));
    socket.on('close', () => over('it was closed'));
    this.give({ type: 'connected', link });
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    setImmediate(() => this.#turn());
  }

  #turn(): void {
    this.#isScheduled = false;
    const { remote } = this.#parts;
    const inbox = this.#inbox;
    this.#inbox = [];
    try {
      for (const input of inbox) for (const effect of remote.step(input, this.#now())) this.#do(effect);
      for (let round = 0; round < 8 && remote.wakeAt() <= this.#now(); round++)
        for (const effect of remote.step({ type: 'tick' }, this.#now())) this.#do(effect);
    } catch (error) {
      this.#failed?.(error);
      return;
    }
    this.#alarm.set(remote.wakeAt() - this.#now());
  }

  #do(effect: RemoteEffect): void {
    const { log, resetSelf } = this.#parts;
    switch (effect.type) {
      case 'send': {
        const socket = this.#links.get(effect.link);
        if (socket !== undefined) sendFrame(socket, effect.message);
        break;
      }
      case 'close':
        log.debug({ event: 'link.closed' }, effect.reason);
        this.#links.get(effect.link)?.end();
        this.#links.delete(effect.link);
        break;
      case 'saveObeyed':
        void this.#save(effect.record);
        break;
      case 'said':
        this.#asked.get(effect.id)?.(effect.answer);
        this.#asked.delete(effect.id);
        break;
      case 'startProcess':
        this.#agents.start(effect, changesResource(effect.id));
        break;
      case 'killProcess':
      case 'watchResource':
      case 'saveResource':
      case 'readSecrets':
        this.#agents.do(effect);
        break;
      case 'resetSelf':
        resetSelf(effect.reason);
        break;
      case 'report':
        log[effect.level]({ event: effect.event, ...effect.fields }, effect.text);
        break;
      default:
        unreachable(effect);
    }
  }

  async #save(record: RemoteRecord): Promise<void> {
    try {
      await this.#parts.save(record);
      this.give({ type: 'obeyedSaved', isOk: true });
    } catch (error) {
      this.#parts.log.error({ event: 'record.failed', err: error }, "could not save this node's holder and term");
      this.give({ type: 'obeyedSaved', isOk: false });
    }
  }
}
