/**
 * Signing in by link, password or handover, and the permissions of the resulting session. It performs no I/O of its
 * own.
 */
import type { Handover, Revocation, SignedIn, SignInRequest } from '@systole/api';
import { fail, ok, type Result } from '@systole/kernel';
import type { ClusterKey } from '@systole/messaging';
import { Links } from './links.ts';
import { doUntil, openPass, pageMark, type Pass, sealPass } from './pass.ts';
import { isRevoked, lastEnd } from './revocations.ts';

const day = 86_400_000;
/** The lifetime of a session, unless its link sets another, as for a wall display. */
const pollMs = 30 * day;
const handoverMs = 10 * 60_000;

const signedOut = 'you were signed out; sign in again';

/** The user that a link or password signs in. */
export interface Guest {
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
  readonly byPassword?: (user: string, password: string, from: string) => Promise<Result<Guest, string>>;
}

/** After this many wrong passwords for one user from one address, each further attempt doubles the delay. */
const freeFailures = 5;
const waitMaxMs = 60_000;
const failuresMax = 1000;

export interface Given {
  /** The signed token, which the browser keeps as a cookie. */
  readonly sealed: string;
  readonly signedIn: SignedIn;
}

export class SignIn {
  readonly #options: Options;
  readonly #links = new Links<Guest & Pick<Pass, 'after'>>();
  readonly #failures = new Map<string, { readonly count: number; readonly until: number }>();

  constructor(options: Options) {
    this.#options = options;
  }

  /** Creates the code of a sign-in link. */
  link(guest: Guest): Result<{ readonly code: string; readonly until: number }, string> {
    const code = this.#options.random();
    const opened = this.#links.open(code, this.#dated(guest), this.#options.now());
    return opened.ok ? ok({ code, until: opened.value.until }) : opened;
  }

  /** Fails with a message for the user. `from` is the client's address. */
  async signIn(request: SignInRequest, from: string): Promise<Result<Given, string>> {
    const { now, keys, random } = this.#options;
    const at = now();
    if ('code' in request) {
      const guest = this.#links.use(request.code, from, at);
      if (!guest.ok) return guest;
      const { forMs = pollMs, ...who } = guest.value;
      return await this.#give({ id: random(), ...who, provedAt: at, doneAt: at, until: at + forMs });
    }
    if ('pass' in request) {
      const pass = openPass(request.pass, await keys(), at);
      if (!pass.ok) return pass;
      const { lookUntil, transfer: _transfer, ...same } = pass.value;
      if (lookUntil === undefined) return fail('this is not a handover token');
      return await this.#give({ ...same, id: random(), mayDo: this.#redeem(pass.value), until: lookUntil });
    }
    const guest = await this.#byPassword(request, from);
    if (!guest.ok) return guest;
    return await this.#give({
      id: random(),
      ...this.#dated(guest.value),
      provedAt: at,
      doneAt: at,
      until: at + pollMs,
    });
  }

  /**
   * Whether a handover token passes on the permission to make changes. It does so once: the token travels in a URL, which may remain
   * in the browser's history. Its use is recorded as a revocation of its id, which no session has.
   */
  #redeem(token: Pass): boolean {
    const { revocations, revoke } = this.#options;
    const { id, user, until, transfer } = token;
    if (transfer !== id || !this.holds(token) || revocations().some(({ session }) => session?.id === id)) return false;
    revoke({ user, session: { id, until } });
    return true;
  }

  #dated(guest: Guest): Guest & Pick<Pass, 'after'> {
    return { ...guest, after: lastEnd(this.#options.revocations(), guest.user) };
  }

  /** Whether the token has neither expired nor been revoked. */
  holds(pass: Pass): boolean {
    return pass.until > this.#options.now() && !isRevoked(this.#options.revocations(), pass);
  }

  /** Delays apply per address, so guessing a password does not lock the user out elsewhere. */
  async #byPassword(
    { user, password }: { readonly user: string; readonly password: string },
    from: string,
  ): Promise<Result<Guest, string>> {
    const { byPassword, now } = this.#options;
    if (byPassword === undefined)
      return fail('this node does not accept passwords; create a link with systole console link');
    const key = `${from} ${user}`;
    const { until = 0 } = this.#failures.get(key) ?? {};
    if (until > now()) return fail(`too many wrong passwords; try again in ${Math.ceil((until - now()) / 1000)} s`);
    const guest = await byPassword(user, password, from);
    // Reads the count again, because concurrent attempts may have failed meanwhile.
    const count = (this.#failures.get(key)?.count ?? 0) + 1;
    this.#failures.delete(key);
    if (guest.ok) return guest;
    const [oldest] = this.#failures.keys();
    if (this.#failures.size >= failuresMax && oldest !== undefined) this.#failures.delete(oldest);
    const waitMs = count < freeFailures ? 0 : Math.min(waitMaxMs, 1000 * 2 ** (count - freeFailures));
    this.#failures.set(key, { count, until: now() + waitMs });
    return guest;
  }

  /** Issues a token that another node exchanges for a session with the same permissions and deadlines, in case this node dies. */
  async handover(pass: Pass): Promise<Handover> {
    const until = this.#options.now() + handoverMs;
    const id = this.#options.random();
    const only: Pass = {
      session: pass.id,
      ...pass,
      id,
      mayDo: false,
      ...(pass.mayDo ? { transfer: id } : {}),
      until,
      lookUntil: pass.until,
    };
    return { pass: sealPass(only, await this.#options.keys()), until };
  }

  /** Authenticates a request by its session token and its page token. */
  async check(sealed: string, mark: string): Promise<Result<Pass, string>> {
    const keys = await this.#options.keys();
    const pass = openPass(sealed, keys, this.#options.now());
    if (!pass.ok) return pass;
    if (pass.value.lookUntil !== undefined) return fail('a handover token cannot be used as a session token');
    if (!this.holds(pass.value)) return fail(signedOut);
    return pageMark(pass.value, keys) === mark ? pass : fail('the request does not come from the console page');
  }

  /**
   * Issues a token with a later deadline for changes, after a change. Undefined if the session may not make changes.
   */
  async prolonged(pass: Pass): Promise<string | undefined> {
    if (this.doUntil(pass) === undefined) return undefined;
    return sealPass({ ...pass, doneAt: this.#options.now() }, await this.#options.keys());
  }

  doUntil(pass: Pass): number | undefined {
    return doUntil(pass, this.#options.now());
  }

  async #give(pass: Pass): Promise<Result<Given, string>> {
    if (!this.holds(pass)) return fail(signedOut);
    const keys = await this.#options.keys();
    const end = this.doUntil(pass);
    const { user, until } = pass;
    return ok({
      sealed: sealPass(pass, keys),
      signedIn: { user, page: pageMark(pass, keys), until, ...(end === undefined ? {} : { doUntil: end }) },
    });
  }
}
