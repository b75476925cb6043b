/**
 * Sign-in links. A user of the shell creates one; it is single-use, expires after ten minutes, and works only on this
 * node.
 */
import { fail, ok, type Result } from '@systole/kernel';

const openMs = 10 * 60_000;
/** Used and expired links are remembered for this long, so that the error can say what happened to them. */
const rememberedMs = 24 * 3_600_000;
const openMax = 32;

interface Link<Guest> {
  readonly guest: Guest;
  readonly until: number;
  used?: { readonly at: number; readonly from: string };
}

export class Links<Guest> {
  readonly #links = new Map<string, Link<Guest>>();

  /** `code` is 128 random bits. Fails if too many links are unused. */
  open(code: string, guest: Guest, now: number): Result<{ readonly until: number }, string> {
    for (const [old, { until }] of this.#links) if (until + rememberedMs < now) this.#links.delete(old);
    const open = [...this.#links.values()].filter(({ until, used }) => used === undefined && until > now);
    if (open.length >= openMax)
      return fail(`${openMax} sign-in links are still unused; each expires ten minutes after it was created`);
    const until = now + openMs;
    this.#links.set(code, { guest, until });
    return ok({ until });
  }

  /** Fails with the reason why the link is no longer valid. */
  use(code: string, from: string, now: number): Result<Guest, string> {
    const link = this.#links.get(code);
    const another = 'create a new one with systole console link';
    if (link === undefined) return fail(`this sign-in link is not valid on this node; ${another}`);
    if (link.used !== undefined) {
      const minutes = Math.round((now - link.used.at) / 60_000);
      return fail(
        `this link was used ${minutes === 0 ? 'just now' : `${minutes} min ago`} from ${link.used.from}; ${another}`,
      );
    }
    if (link.until <= now) return fail(`this sign-in link has expired; ${another}`);
    link.used = { at: now, from };
    return ok(link.guest);
  }
}
