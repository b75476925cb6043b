/**
 * What this page knows: who answers, who asks, the cluster as it was last told, and since when nobody tells. Everything on the
 * screen is drawn from here.
 */
import {
  applyRows,
  type ConsoleStatus,
  consoleRoutes,
  type Hello,
  type KnownHello,
  type StatusRows,
  type StreamMessages,
} from '@systole/api/console';
import { forget, handover, hello, Refusal, send, signIn, signOut } from './interface.ts';
import { isSeen, whenHidden } from './seen.ts';
import { ServerEventReader } from './server-events.ts';

type Event = StreamMessages['event'];

export interface Known {
  readonly phase: 'loading' | 'signIn' | 'here';
  readonly hello?: KnownHello;
  readonly status?: ConsoleStatus;
  /** Newest first. */
  readonly events: readonly Event[];
  /** The node does not answer since then; milliseconds since 1970. */
  readonly silentSince?: number;
  /** The node that answered at this address until a moment ago. */
  readonly previousNode?: string | undefined;
  /** The node has another release than this page. */
  readonly isOutdated?: true;
  /** How one signs in here. */
  readonly ways: Hello['signIn'];
  /** Why signing in is needed, or why the node refuses. */
  readonly problem?: string;
}

const eventsMax = 50;
/** The node says each five seconds that it lives. */
const silenceMs = 12_000;
const previousNodeMs = 10_000;
const retriesMs = [1000, 2000, 4000, 8000];
const handoverEveryMs = 5 * 60_000;

export class Session {
  #known: Known = { phase: 'loading', ways: ['link'], events: [] };
  readonly #listeners = new Set<() => void>();
  #heardAt = Date.now();
  #handover = '';
  /** Ended where nobody sees the page. */
  #stream = new AbortController();
  /** Ended where nothing comes: the connection to a machine that is off does not end by itself. */
  #attempt = { at: Date.now(), end: new AbortController() };

  get known(): Known {
    return this.#known;
  }

  listen(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  #learn(more: Partial<Known>): void {
    this.#known = { ...this.#known, ...more };
    for (const listener of this.#listeners) listener();
  }

  async begin(): Promise<void> {
    const [, way, secret] = /^#(in|go)=([\w.-]+)$/.exec(location.hash) ?? [];
    if (secret !== undefined) {
      // Neither in the history nor in a copied address.
      history.replaceState(null, '', location.pathname + location.search);
      try {
        await signIn(way === 'in' ? { code: secret } : { pass: secret });
      } catch (error) {
        this.#learn({ problem: (error as Error).message });
      }
    }
    whenHidden(() => this.#stream.abort());
    setInterval(() => this.#watch(), 1000);
    setInterval(() => void this.#prepareHandover(), handoverEveryMs);
    await this.#go();
  }

  /** Whoever has to sign in has done so: the page goes on where it was. */
  signedIn(): void {
    const { problem: _problem, ...rest } = this.#known;
    this.#known = rest;
    this.#learn({ phase: rest.status === undefined ? 'loading' : 'here' });
    void this.#go();
  }

  /** Until somebody has to sign in. */
  async #go(): Promise<void> {
    for (let attempt = 0; ; attempt += 1) {
      const hasHeard = await this.#follow().catch((error: unknown) => this.#failed(error));
      if (this.#known.phase === 'signIn') return;
      if (await this.#wasHidden()) continue;
      if (hasHeard) attempt = 0;
      await new Promise((resolve) => setTimeout(resolve, retriesMs[Math.min(attempt, retriesMs.length - 1)]));
    }
  }

  /** Whoever comes back sees at once what is. */
  async #wasHidden(): Promise<boolean> {
    if (!this.#stream.signal.aborted) return false;
    await isSeen();
    this.#heardAt = Date.now();
    this.#stream = new AbortController();
    return true;
  }

  /** Until the stream ends. @returns whether anything came. */
  async #follow(): Promise<boolean> {
    this.#attempt = { at: Date.now(), end: new AbortController() };
    const signal = AbortSignal.any([this.#stream.signal, this.#attempt.end.signal]);
    const answer: Hello = await hello(signal);
    this.#learn({ ways: answer.signIn });
    if (answer.known === undefined) {
      this.#learn({ phase: 'signIn', ...(this.#known.phase === 'here' ? { problem: 'You were signed out.' } : {}) });
      return false;
    }
    const { release, node } = this.#known.hello ?? answer.known;
    if (release !== answer.known.release) this.#learn({ isOutdated: true });
    if (node !== answer.known.node) {
      this.#learn({ previousNode: node, events: [] });
      setTimeout(() => this.#learn({ previousNode: undefined }), previousNodeMs);
    }
    this.#learn({ hello: answer.known });
    void this.#prepareHandover();
    const response = await send(consoleRoutes.now, undefined, signal);
    const reader = new ServerEventReader();
    let hasHeard = false;
    for await (const text of (response.body as ReadableStream<Uint8Array<ArrayBuffer>>).pipeThrough(
      new TextDecoderStream(),
    )) {
      hasHeard = true;
      this.#heardAt = Date.now();
      for (const { event, data } of reader.take(text)) this.#take(event, JSON.parse(data) as never);
    }
    return hasHeard;
  }

  #take(event: string, data: StreamMessages[keyof StreamMessages]): void {
    const { silentSince: _silentSince, problem: _problem, ...rest } = this.#known;
    this.#known = rest;
    const { status, events, hello: known } = this.#known;
    if (event === 'status') this.#learn({ phase: 'here', status: data as ConsoleStatus });
    else if (event === 'rows' && status !== undefined) this.#learn({ status: applyRows(status, data as StatusRows) });
    else if (event === 'event') this.#learn({ events: [data as Event, ...events].slice(0, eventsMax) });
    else if (event === 'alive' && known !== undefined)
      this.#learn({ hello: { ...known, nodes: (data as StreamMessages['alive']).nodes ?? known.nodes } });
  }

  #failed(error: unknown): false {
    if (error instanceof Refusal && error.code === 'signIn') {
      forget();
      this.#learn({ phase: 'signIn', problem: error.message });
    } else if (error instanceof Refusal && error.code !== 'unreachable') this.#learn({ problem: error.message });
    return false;
  }

  #watch(): void {
    if (Date.now() - Math.max(this.#heardAt, this.#attempt.at) > silenceMs) this.#attempt.end.abort();
    if (this.#known.phase !== 'here' || this.#known.silentSince !== undefined || this.#stream.signal.aborted) return;
    if (Date.now() - this.#heardAt > silenceMs) this.#learn({ silentSince: this.#heardAt });
  }

  async #prepareHandover(): Promise<void> {
    const given = await handover().catch(() => undefined);
    if (given !== undefined) this.#handover = given.pass;
  }

  /** The same page at another node, without signing in there. */
  urlAt(url: string): string {
    return `${url}${location.pathname}${location.search}${this.#handover === '' ? '' : `#go=${this.#handover}`}`;
  }

  /** @throws Refusal where other browsers are still signed in; this one can always leave. */
  async leave(everywhere: boolean): Promise<void> {
    await (everywhere ? signOut(true) : signOut(false).catch(forget));
    location.assign('/');
  }
}
