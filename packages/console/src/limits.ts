/**
 * Rate and concurrency limits for browsers, which protect the daemon's CPU time and memory. Requests are counted by
 * session token once the daemon has accepted that token, and by client address until then; otherwise invented tokens
 * would bypass the limits.
 */

/** Maximum number of open status streams, one for each open page. */
export const streamsMax = 64;
export const streamsOfOneMax = 8;
/** Maximum number of requests that the daemon processes concurrently. */
const concurrentMax = 40;
const perSecondMax = 20;
/** Maximum number of session tokens and addresses that are tracked. */
const trackedMax = 1000;

export interface ClientRequest {
  /** The session token from the cookie; empty if there is none. */
  readonly token: string;
  readonly from: string;
  /** Whether the response is a stream that stays open. */
  readonly isStream: boolean;
}

interface Refused {
  readonly message: string;
  readonly retryMs: number;
}

interface Admitted {
  /** Records that the daemon has accepted the session token. */
  readonly accepted: () => void;
  /** Must be called when the request ends. Further calls have no effect. */
  readonly leave: () => void;
}

interface ClientUsage {
  streams: number;
  /** Token bucket: the number of requests that may still be sent immediately. */
  left: number;
  at: number;
}

export class Limits {
  readonly #now: () => number;
  readonly #visitors = new Map<string, ClientUsage>();
  readonly #accepted = new Set<string>();
  #streams = 0;
  #concurrent = 0;

  /** `now` returns monotonic milliseconds. */
  constructor(now: () => number) {
    this.#now = now;
  }

  /** The number of open status streams. */
  get streams(): number {
    return this.#streams;
  }

  enter({ token, from, isStream }: ClientRequest): Refused | Admitted {
    const visitor = this.#visitor(this.#accepted.has(token) ? `pass ${token}` : `from ${from}`);
    if (visitor.left < 1)
      return {
        message: 'too many requests from this client; try again shortly',
        retryMs: Math.ceil((1000 * (1 - visitor.left)) / perSecondMax),
      };
    visitor.left -= 1;
    if (isStream && visitor.streams >= streamsOfOneMax)
      return {
        message: `you already have ${streamsOfOneMax} console pages open on this node; close some of them`,
        retryMs: 10_000,
      };
    if (isStream && this.#streams >= streamsMax)
      return {
        message: `${streamsMax} console pages are already open on this node; close some, or use another node`,
        retryMs: 10_000,
      };
    if (!isStream && this.#concurrent >= concurrentMax)
      return { message: 'the console is busy; try again shortly', retryMs: 1000 };
    this.#count(visitor, isStream, 1);
    let isHere = true;
    return {
      accepted: () => remember(this.#accepted, token),
      leave: () => {
        if (isHere) this.#count(visitor, isStream, -1);
        isHere = false;
      },
    };
  }

  #count(visitor: ClientUsage, isStream: boolean, one: 1 | -1): void {
    if (isStream) {
      visitor.streams += one;
      this.#streams += one;
    } else this.#concurrent += one;
  }

  #visitor(name: string): ClientUsage {
    const now = this.#now();
    const known = this.#visitors.get(name) ?? { streams: 0, left: perSecondMax, at: now };
    known.left = Math.min(perSecondMax, known.left + ((now - known.at) * perSecondMax) / 1000);
    known.at = now;
    // Re-inserts the entry, so that the least recently seen client is evicted first.
    this.#visitors.delete(name);
    this.#visitors.set(name, known);
    if (this.#visitors.size > trackedMax) {
      const oldest = [...this.#visitors].find(([, { streams }]) => streams === 0);
      if (oldest !== undefined) this.#visitors.delete(oldest[0]);
    }
    return known;
  }
}

function remember(names: Set<string>, name: string): void {
  names.delete(name);
  names.add(name);
  const [oldest] = names;
  if (names.size > trackedMax && oldest !== undefined) names.delete(oldest);
}
