/**
 * Connections between members and remote nodes, ordered and lossless like TCP. A cut path delays data. A close is
 * reported to the other end once the path allows it, and a machine without power sends nothing.
 */
import type { EventQueue } from '../../determinism/event-queue.ts';
import { between } from '../../determinism/random-choices.ts';

export interface StreamEnd {
  readonly machine: number;
  /**
   * False if the process has exited and its machine rejects connections; undefined if the machine does not respond at
   * all.
   */
  readonly isAlive: () => boolean | undefined;
  readonly received: (text: string) => void;
  readonly closed: (reason: string) => void;
}

interface Direction {
  readonly from: StreamEnd;
  readonly to: StreamEnd;
  queue: readonly string[];
  isUnderWay: boolean;
}

export interface Stream {
  readonly send: (from: number, message: object) => void;
  /** Closes one end, and notifies the other. */
  readonly close: (by: number, reason: string) => void;
}

/** The retry interval on a cut path. */
const RETRY_MS = 200;
/** The connection timeout. */
const CONNECT_TIMEOUT_MS = 3000;

export class Streams {
  readonly #seed: number;
  readonly #events: EventQueue;
  readonly #isOpen: (from: number, to: number) => boolean;
  #count = 0;

  constructor(seed: number, events: EventQueue, isOpen: (from: number, to: number) => boolean) {
    this.#seed = seed;
    this.#events = events;
    this.#isOpen = isOpen;
  }

  /** Calls `opened` with the stream, or the caller's `closed` with the reason for the failure. */
  dial(caller: StreamEnd, callee: () => StreamEnd, to: number, opened: (stream: Stream) => void): void {
    const startedAt = this.#events.now;
    const attempt = (): void => {
      if (caller.isAlive() !== true) return;
      if (this.#events.now - startedAt >= CONNECT_TIMEOUT_MS) {
        caller.closed('ETIMEDOUT');
        return;
      }
      const end = this.#isOpen(caller.machine, to) && this.#isOpen(to, caller.machine) ? callee() : undefined;
      const isAlive = end?.isAlive();
      if (end === undefined || isAlive === undefined) this.#events.after(RETRY_MS, attempt);
      else if (!isAlive) caller.closed('ECONNREFUSED');
      else opened(this.#streamOf(caller, end));
    };
    this.#events.after(1, attempt);
  }

  #streamOf(a: StreamEnd, b: StreamEnd): Stream {
    let isOver = false;
    const direction = (from: StreamEnd, to: StreamEnd): Direction => ({ from, to, queue: [], isUnderWay: false });
    const ways = [direction(a, b), direction(b, a)];
    const end = (to: StreamEnd, from: StreamEnd, reason: string): void => {
      const notify = (): void => {
        if (to.isAlive() !== true) return;
        if (this.#isOpen(from.machine, to.machine)) to.closed(reason);
        else this.#events.after(RETRY_MS, notify);
      };
      this.#events.after(1, notify);
    };
    const transmit = (way: Direction): void => {
      if (isOver) return;
      const isAlive = way.to.isAlive();
      if (!this.#isOpen(way.from.machine, way.to.machine) || isAlive === undefined) {
        this.#events.after(RETRY_MS, () => transmit(way));
        return;
      }
      if (!isAlive) {
        isOver = true;
        end(way.from, way.to, 'ECONNRESET');
        return;
      }
      const [first, ...rest] = way.queue;
      way.queue = rest;
      way.isUnderWay = rest.length > 0;
      if (way.isUnderWay) this.#next(way, transmit);
      if (first !== undefined) way.to.received(first);
    };
    return {
      send: (from, message) => {
        const way = ways.find((one) => one.from.machine === from);
        if (isOver || way === undefined) return;
        way.queue = [...way.queue, JSON.stringify(message)];
        if (way.isUnderWay) return;
        way.isUnderWay = true;
        this.#next(way, transmit);
      },
      close: (by, reason) => {
        if (isOver) return;
        // Data that was sent before the close is delivered first.
        const way = ways.find((one) => one.from.machine === by);
        const finish = (): void => {
          if (isOver) return;
          if (way?.isUnderWay === true && this.#isOpen(way.from.machine, way.to.machine)) {
            this.#events.after(1, finish);
            return;
          }
          isOver = true;
          if (way !== undefined) end(way.to, way.from, reason);
        };
        finish();
      },
    };
  }

  #next(way: Direction, transmit: (way: Direction) => void): void {
    this.#count += 1;
    this.#events.after(between(1, 2, this.#seed, 'stream', this.#count), () => transmit(way));
  }
}
