/**
 * Signing in by link, password or handover, and the permissions of the resulting session. It performs no I/O of its
 * own.
 */
import type { Handover, Revocation, SignedIn, SignInRequest } from '@systole/api';
import { fail, ok, type Result } from '@systole/kernel';
import type { ClusterKey } from '@systole/messaging';
import { Links } from './links.ts';
import { doUntil, openToken, pageToken, type SessionToken, sealToken } from './session-token.ts';
import { isRevoked, lastEnd } from './revocations.ts';

const day = 86_400_000;
/** The lifetime of a session, unless its link sets another, as for a wall display. */
const pollMs = 30 * day;
const handoverMs = 10 * 60_000;

const signedOut = 'you were signed out; sign in again';

/** The user that a link or password signs in. */
export interface Principal {
  readonly user: string;
  readonly isPrivileged: boolean;
  readonly mayDo: boolean;
  /** The lifetime of the session. */
  readonly forMs?: number;
}

interface Options {
  readonly keys: () => Promise<readonly ClusterKey[]>;
  readonly now: () => number;
  readonly revocations: () => readonly Revocation[];
  /** Adds a revocation. It must take effect on this node immediately; it reaches the disk and the other members later. */
  readonly revoke: (what: Omit<Revocation, 'at'>) => void;
  /** 128 unpredictable bits. */
  readonly random: () => string;
  /** Checks a password; fails with a message for the user. Absent if password sign-in is unavailable. */
  readonly byPassword?: (user: string, password: string, from: string) => Promise<Result<Principal, string>>;
}

/** After this many wrong passwords for one user from one address, each further attempt doubles the delay. */
const freeFailures = 5;
const waitMaxMs = 60_000;
const failuresMax = 1000;

export interface IssuedSession {
  /** The signed token, which the browser keeps as a cookie. */
  readonly sealed: string;
  readonly signedIn: SignedIn;
}

export class SignIn {
  readonly #options: Options;
  readonly #links = new Links<Principal & Pick<SessionToken, 'after'>>();
  readonly #failures = new Map<string, { readonly count: number; readonly until: number }>();

  constructor(options: Options) {
    this.#options = options;
  }

  /** Creates the code of a sign-in link. */
  link(principal: Principal): Result<{ readonly code: string; readonly until: number }, string> {
    const code = this.#options.random();
    const opened = this.#links.open(code, this.#dated(principal), this.#options.now());
    return opened.ok ? ok({ code, until: opened.value.until }) : opened;
  }

  /** Fails with a message for the user. `from` is the client's address. */
  async signIn(request: SignInRequest, from: string): Promise<Result<IssuedSession, string>> {
    const { now, keys, random } = this.#options;
    const at = now();
    if ('code' in request) {
      const principal = this.#links.use(request.code, from, at);
      if (!principal.ok) return principal;
      const { forMs = pollMs, ...who } = principal.value;
      return await this.#issue({ id: random(), ...who, provedAt: at, doneAt: at, until: at + forMs });
    }
    if ('pass' in request) {
      const token = openToken(request.pass, await keys(), at);
      if (!token.ok) return token;
      const { lookUntil, transfer: _transfer, ...same } = token.value;
      if (lookUntil === undefined) return fail('this is not a handover token');
      return await this.#issue({ ...same, id: random(), mayDo: this.#redeem(token.value), until: lookUntil });
    }
    const principal = await this.#byPassword(request, from);
    if (!principal.ok) return principal;
    return await this.#issue({
      id: random(),
      ...this.#dated(principal.value),
      provedAt: at,
      doneAt: at,
      until: at + pollMs,
    });
  }

  /**
   * Whether a handover token passes on the permission to make changes. It does so once: the token travels in a URL, which may remain
   * in the browser's history. Its use is recorded as a revocation of its id, which no session has.
   */
  #redeem(token: SessionToken): boolean {
    const { revocations, revoke } = this.#options;
    const { id, user, until, transfer } = token;
    if (transfer !== id || !this.holds(token) || revocations().some(({ session }) => session?.id === id)) return false;
    revoke({ user, session: { id, until } });
    return true;
  }

  #dated(principal: Principal): Principal & Pick<SessionToken, 'after'> {
    return { ...principal, after: lastEnd(this.#options.revocations(), principal.user) };
  }

  /** Whether the token has neither expired nor been revoked. */
  holds(token: SessionToken): boolean {
    return token.until > this.#options.now() && !isRevoked(this.#options.revocations(), token);
  }

  /** Delays apply per address, so guessing a password does not lock the user out elsewhere. */
  async #byPassword(
    { user, password }: { readonly user: string; readonly password: string },
    from: string,
  ): Promise<Result<Principal, string>> {
    const { byPassword, now } = this.#options;
    if (byPassword === undefined)
      return fail('this node does not accept passwords; create a link with systole console link');
    const key = `${from} ${user}`;
    const { until = 0 } = this.#failures.get(key) ?? {};
    if (until > now()) return fail(`too many wrong passwords; try again in ${Math.ceil((until - now()) / 1000)} s`);
    const principal = await byPassword(user, password, from);
    // Reads the count again, because concurrent attempts may have failed meanwhile.
    const count = (this.#failures.get(key)?.count ?? 0) + 1;
    this.#failures.delete(key);
    if (principal.ok) return principal;
    const [oldest] = this.#failures.keys();
    if (this.#failures.size >= failuresMax && oldest !== undefined) this.#failures.delete(oldest);
    const waitMs = count < freeFailures ? 0 : Math.min(waitMaxMs, 1000 * 2 ** (count - freeFailures));
    this.#failures.set(key, { count, until: now() + waitMs });
    return principal;
  }

  /** Issues a token that another node exchanges for a session with the same permissions and deadlines, in case this node dies. */
  async handover(token: SessionToken): Promise<Handover> {
    const until = this.#options.now() + handoverMs;
    const id = this.#options.random();
    const only: SessionToken = {
      session: token.id,
      ...token,
      id,
      mayDo: false,
      ...(token.mayDo ? { transfer: id } : {}),
      until,
      lookUntil: token.until,
    };
    return { pass: sealToken(only, await this.#options.keys()), until };
  }

  /** Authenticates a request by its session token and its page token. */
  async check(sealed: string, mark: string): Promise<Result<SessionToken, string>> {
    const keys = await this.#options.keys();
    const token = openToken(sealed, keys, this.#options.now());
    if (!token.ok) return token;
    if (token.value.lookUntil !== undefined) return fail('a handover token cannot be used as a session token');
    if (!this.holds(token.value)) return fail(signedOut);
    return pageToken(token.value, keys) === mark ? token : fail('the request does not come from the console page');
  }

  /**
   * Issues a token with a later deadline for changes, after a change. Undefined if the session may not make changes.
   */
  async prolonged(token: SessionToken): Promise<string | undefined> {
    if (this.doUntil(token) === undefined) return undefined;
    return sealToken({ ...token, doneAt: this.#options.now() }, await this.#options.keys());
  }

  doUntil(token: SessionToken): number | undefined {
    return doUntil(token, this.#options.now());
  }

  async #issue(token: SessionToken): Promise<Result<IssuedSession, string>> {
    if (!this.holds(token)) return fail(signedOut);
    const keys = await this.#options.keys();
    const end = this.doUntil(token);
    const { user, until } = token;
    return ok({
      sealed: sealToken(token, keys),
      signedIn: { user, page: pageToken(token, keys), until, ...(end === undefined ? {} : { doUntil: end }) },
    });
  }
}
