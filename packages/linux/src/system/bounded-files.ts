/**
 * Synchronous file access that hung storage cannot block, for paths that the operator chooses. A path on separate storage
 * is accessed by a helper thread for that mount, and the caller waits only briefly. While the thread is stuck, the last
 * result is used. Other paths are accessed directly, so most machines never start a thread.
 */
import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { MessageChannel, type MessagePort, receiveMessageOnPort, Worker } from 'node:worker_threads';
import { separateStorageOf } from './separate-storage.ts';

/** How long to wait if there is an earlier result. */
const refreshWaitMs = 50;
/** How long to wait if there is none. This includes the start of the thread, and is below any watchdog's timeout. */
const firstWaitMs = 700;
/** A result is reused for this long, so that a burst of operations on slow storage does not add up. */
const freshMs = 200;
/** A thread and its results are dropped after this long without use. It exceeds common monitor intervals. */
const idleMs = 600_000;

type Call = 'existsSync' | 'readFileSync' | 'readdirSync' | 'statSync';
type Outcome = { readonly value: unknown } | { readonly code: string; readonly message: string };

const threadSource = `
const fs = require('node:fs');
const { port, answered } = require('node:worker_threads').workerData;
port.on('message', ({ call, path }) => {
  try {
    port.postMessage({ value: fs[call](path) });
  } catch ({ code, message }) {
    port.postMessage({ code, message });
  }
  Atomics.store(answered, 0, 1);
  Atomics.notify(answered, 0);
});`;

class StorageThread {
  readonly #port: MessagePort;
  readonly #answered = new Int32Array(new SharedArrayBuffer(4));
  readonly #results = new Map<string, { readonly outcome: Outcome; readonly at: number }>();
  readonly #idle: NodeJS.Timeout;
  /** The call that the thread has not answered yet. */
  #pending: string | undefined;
  #askedAt = 0;

  constructor(ended: () => void) {
    const { port1, port2: port } = new MessageChannel();
    this.#port = port1;
    const workerData = { port, answered: this.#answered };
    const worker = new Worker(threadSource, {
      eval: true,
      name: 'storage',
      execArgv: [],
      workerData,
      transferList: [port],
    });
    worker.on('error', ended).unref();
    this.#idle = setTimeout(() => {
      ended();
      void worker.terminate();
    }, idleMs).unref();
  }

  /** Undefined if the storage does not respond, and there is no earlier result. */
  ask(call: Call, path: string): Outcome | undefined {
    const key = `${call} ${path}`;
    this.#idle.refresh();
    this.#collect();
    // Slow storage is not hung: without an earlier result, give the call in progress its full time.
    if (this.#pending !== undefined && !this.#results.has(key))
      this.#wait(this.#askedAt + firstWaitMs - performance.now());
    const known = this.#results.get(key);
    if (this.#pending !== undefined || (known !== undefined && performance.now() - known.at < freshMs))
      return known?.outcome;
    this.#pending = key;
    this.#askedAt = performance.now();
    Atomics.store(this.#answered, 0, 0);
    this.#port.postMessage({ call, path });
    this.#wait(known === undefined ? firstWaitMs : refreshWaitMs);
    return this.#results.get(key)?.outcome;
  }

  #wait(ms: number): void {
    Atomics.wait(this.#answered, 0, 0, Math.max(0, ms));
    this.#collect();
  }

  #collect(): void {
    if (this.#pending === undefined || Atomics.load(this.#answered, 0) === 0) return;
    const outcome = receiveMessageOnPort(this.#port)?.message as Outcome;
    this.#results.set(this.#pending, { outcome, at: performance.now() });
    this.#pending = undefined;
  }
}

const threads = new Map<string, StorageThread>();

/** @throws the call's error, or ETIMEDOUT. */
function bounded<Value>(call: Call, path: string, directly: (path: string) => Value): Value {
  const mount = separateStorageOf(path);
  if (mount === undefined) return directly(path);
  const thread = threads.get(mount) ?? new StorageThread(() => threads.delete(mount));
  threads.set(mount, thread);
  const outcome = thread.ask(call, path) ?? { code: 'ETIMEDOUT', message: `${path}: ${mount} is not responding` };
  if ('value' in outcome) return outcome.value as Value;
  throw Object.assign(new Error(outcome.message), { code: outcome.code });
}

export const readFileBounded = (path: string): Buffer =>
  Buffer.from(bounded<Uint8Array>('readFileSync', path, (own) => readFileSync(own)));

export const readdirBounded = (path: string): readonly string[] =>
  bounded('readdirSync', path, (own) => readdirSync(own));

/** Undefined if that is unknown, because the storage does not respond or no thread can be started. */
export function existsBounded(path: string): boolean | undefined {
  try {
    return bounded('existsSync', path, existsSync);
  } catch {
    return undefined;
  }
}

/**
 * The first path that exists. If none is known to, a path on unresponsive storage is preferred to no result: running an
 * agent there times out, whereas "not installed" would ban its resource from the node.
 */
export function firstExisting(paths: readonly string[]): string | undefined {
  let unknown: string | undefined;
  for (const path of paths) {
    const exists = existsBounded(path);
    if (exists === true) return path;
    if (exists === undefined) unknown ??= path;
  }
  return unknown;
}

/**
 * A value that changes whenever the file is written or replaced; undefined if it cannot be read. Package managers preserve
 * the modification time, so this uses the status change time.
 */
export function fileVersion(path: string): string | undefined {
  try {
    const { ino, size, ctimeMs } = bounded('statSync', path, (own) => statSync(own));
    return `${ino}/${size}/${ctimeMs}`;
  } catch {
    return undefined;
  }
}
