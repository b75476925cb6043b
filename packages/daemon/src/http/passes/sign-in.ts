/** Who signs in over the network, how, and what his pass allows. Of the world it has only what it is given. */
import type { Handover, Revocation, SignedIn, SignInRequest } from '@systole/api';
import { fail, ok, type Result } from '@systole/kernel';
import type { ClusterKey } from '@systole/messaging';
import { Links } from './links.ts';
import { doUntil, openPass, pageMark, type Pass, sealPass } from './pass.ts';
import { isRevoked, lastEnd } from './revocations.ts';

const day = 86_400_000;
/** Looking lasts so long unless a link says otherwise; walls have no hands. */
const lookMs = 30 * day;
const handoverMs = 10 * 60_000;

const signedOut = 'you were signed out; sign in again';

/** Whom a link is for. */
export interface Guest {
  readonly user: string;
  readonly isPrivileged: boolean;
  readonly mayDo: boolean;
  /** Looking lasts so long. */
  readonly forMs?: number;
}

interface Options {
  readonly keys: () => Promise<readonly ClusterKey[]>;
  readonly now: () => number;
  readonly revocations: () => readonly Revocation[];
  /** 128 bits that nobody can guess. */
  readonly random: () => string;
  /** Whom a right password signs in; fails with what the user is told. Absent: no passwords are taken. */
  readonly byPassword?: (user: string, password: string, from: string) => Promise<Result<Guest, string>>;
}

/** Wrong passwords of a user from one address: after so many each costs a wait, twice as long each time. */
const freeFailures = 5;
const waitMaxMs = 60_000;
const failuresMax = 1000;

export interface Given {
  /** What the browser keeps as a cookie. */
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

  /** A code that signs the guest in. */
  link(guest: Guest): Result<{ readonly code: string; readonly until: number }, string> {
    const code = this.#options.random();
    const opened = this.#links.open(code, this.#dated(guest), this.#options.now());
    return opened.ok ? ok({ code, until: opened.value.until }) : opened;
  }

  /** Fails with what the user is told. `from`: his address. */
  async signIn(request: SignInRequest, from: string): Promise<Result<Given, string>> {
    const { now, keys, random } = this.#options;
    const at = now();
    if ('code' in request) {
      const guest = this.#links.use(request.code, from, at);
      if (!guest.ok) return guest;
      const { forMs = lookMs, ...who } = guest.value;
      return await this.#give({ id: random(), ...who, provedAt: at, doneAt: at, until: at + forMs });
    }
    if ('pass' in request) {
      const pass = openPass(request.pass, await keys(), at);
      if (!pass.ok) return pass;
      const { lookUntil, ...same } = pass.value;
      if (lookUntil === undefined) return fail('this pass is not for another node');
      return await this.#give({ ...same, id: random(), until: lookUntil });
    }
    const guest = await this.#byPassword(request, from);
    if (!guest.ok) return guest;
    return await this.#give({
      id: random(),
      ...this.#dated(guest.value),
      provedAt: at,
      doneAt: at,
      until: at + lookMs,
    });
  }

  #dated(guest: Guest): Guest & Pick<Pass, 'after'> {
    return { ...guest, after: lastEnd(this.#options.revocations(), guest.user) };
  }

  /** It is neither over nor ended. */
  holds(pass: Pass): boolean {
    return pass.until > this.#options.now() && !isRevoked(this.#options.revocations(), pass);
  }

  /** Others from elsewhere are not locked out by who guesses. */
  async #byPassword(
    { user, password }: { readonly user: string; readonly password: string },
    from: string,
  ): Promise<Result<Guest, string>> {
    const { byPassword, now } = this.#options;
    if (byPassword === undefined)
      return fail('this node takes no passwords; make a link on a node: systole console link');
    const key = `${from} ${user}`;
    const { until = 0 } = this.#failures.get(key) ?? {};
    if (until > now()) return fail(`too many wrong passwords; again in ${Math.ceil((until - now()) / 1000)} s`);
    const guest = await byPassword(user, password, from);
    // Others may have been tried meanwhile: each counts.
    const count = (this.#failures.get(key)?.count ?? 0) + 1;
    this.#failures.delete(key);
    if (guest.ok) return guest;
    const [oldest] = this.#failures.keys();
    if (this.#failures.size >= failuresMax && oldest !== undefined) this.#failures.delete(oldest);
    const waitMs = count < freeFailures ? 0 : Math.min(waitMaxMs, 1000 * 2 ** (count - freeFailures));
    this.#failures.set(key, { count, until: now() + waitMs });
    return guest;
  }

  /** For the case that this node dies: another one makes of it a pass that looks as long as the present one. */
  async handover(pass: Pass): Promise<Handover> {
    const until = this.#options.now() + handoverMs;
    const only: Pass = {
      session: pass.id,
      ...pass,
      id: this.#options.random(),
      mayDo: false,
      until,
      lookUntil: pass.until,
    };
    return { pass: sealPass(only, await this.#options.keys()), until };
  }

  /** Who sends a request, by its pass and its page's mark. */
  async check(sealed: string, mark: string): Promise<Result<Pass, string>> {
    const keys = await this.#options.keys();
    const pass = openPass(sealed, keys, this.#options.now());
    if (!pass.ok) return pass;
    if (pass.value.lookUntil !== undefined) return fail('this pass is for another node');
    if (!this.holds(pass.value)) return fail(signedOut);
    return pageMark(pass.value, keys) === mark ? pass : fail('this request does not come from the console’s page');
  }

  /** Whoever does something may go on doing so for a while. Undefined: he may not. */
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
