/**
 * A witness that is an object on an HTTP server with compare-and-swap. A client times out after a while, but its
 * request can still be executed later.
 */
import type { HttpAnswer, HttpRequest } from '@systole/node';
import type { UpToDateNodes } from '@systole/quorum';
import type { EventQueue } from '../../determinism/event-queue.ts';
import type { Machine } from '../machines/machine.ts';
import { StoragePaths } from '../machines/storage-paths.ts';

const STEP_MAX_MS = 30;
/** The request timeout; the same as in production. */
const REQUEST_TIMEOUT_MS = 5000;

export class HttpObject {
  readonly paths: StoragePaths;
  readonly #events: EventQueue;
  #stored: { readonly etag: string; readonly body: string } | undefined;
  #writes = 0;

  constructor(seed: number, events: EventQueue) {
    this.paths = new StoragePaths({ seed, events, usualMaxMs: STEP_MAX_MS, hasSessions: false });
    this.#events = events;
  }

  get notedView(): number {
    return (JSON.parse(this.#stored?.body ?? '{}') as UpToDateNodes).newestSince ?? 0;
  }

  ask(machine: Machine, request: HttpRequest, answered: (answer: HttpAnswer) => void): void {
    const { paths } = this;
    let isOver = false;
    const answer = (given: HttpAnswer): void => {
      if (isOver) return;
      isOver = true;
      answered(given);
    };
    this.#events.after(REQUEST_TIMEOUT_MS, () => answer({ type: 'failed', problem: 'the server is not responding' }));
    if (paths.has('fails', machine.id)) {
      paths.pass(machine, () => answer({ type: 'failed', problem: 'connection refused' }));
      return;
    }
    paths.pass(machine, () => {
      const given = this.#serve(request, paths.has('unconditional', machine.id));
      if (!paths.has('unanswered', machine.id)) paths.pass(machine, () => answer(given));
    });
  }

  #serve(request: HttpRequest, ignoresConditions: boolean): HttpAnswer {
    if (request.type === 'get') return { type: 'read', etag: this.#stored?.etag, body: this.#stored?.body ?? '' };
    if (this.#stored?.etag !== request.ifEtag && !ignoresConditions) return { type: 'changed' };
    this.#writes += 1;
    this.#stored = { etag: `"${this.#writes}"`, body: request.body };
    return { type: 'written', etag: this.#stored.etag };
  }
}
