/** Looks up host names in the background for the `NameCache`, and passes new addresses on to other threads and to the disk. */
import { lookup } from 'node:dns/promises';
import { isIP, type LookupFunction } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { type AddressTable, NameCache, type NameProblem } from '@systole/node';
import { Alarm, systemClock } from '@systole/linux/system/clock';
import { answerLookup } from './known-addresses.ts';

/** Each lookup occupies a thread of the pool until the name server answers or times out. */
const concurrentLookupsMax = 4;
/** A lookup that takes longer is reported as failed; its answer is still used when it comes. */
const lookupTimeoutMs = 5000;
/** A new connection waits this long for a fresh answer before it uses the last good address. */
const freshAnswerMs = 100;

interface NameResolverParts {
  readonly saved: AddressTable;
  readonly changed: (table: AddressTable) => void;
  /** Default: the system resolver. */
  readonly resolve?: (name: string) => Promise<readonly string[]>;
}

const systemResolve = async (name: string): Promise<readonly string[]> =>
  (await lookup(name, { all: true })).map(({ address }) => address);

export class NameResolver {
  readonly #parts: NameResolverParts;
  readonly #cache: NameCache;
  /** Lookups in progress. Each resolves with its error, if any. */
  readonly #lookups = new Map<string, Promise<Error | undefined>>();
  readonly #alarm = new Alarm(() => this.#lookUpDue());

  constructor(parts: NameResolverParts) {
    this.#parts = parts;
    this.#cache = new NameCache(parts.saved);
  }

  /** Keeps the addresses of these hosts up to date, and reports their problems. IP addresses among them are ignored. */
  watch(hosts: readonly string[]): void {
    this.#cache.watch(hosts.filter((host) => isIP(host) === 0));
    this.#lookUpDue();
  }

  get problems(): readonly NameProblem[] {
    return this.#cache.problems;
  }

  /** For connections to machines that may have moved a moment ago, such as guest nodes. */
  readonly lookup: LookupFunction = (host, options, callback) => {
    const isKnown = this.#cache.addressesOf(host).length > 0;
    const fresh = isKnown && this.#lookups.size >= concurrentLookupsMax ? undefined : this.#lookUp(host);
    void (isKnown ? Promise.race([fresh, sleep(freshAnswerMs, undefined)]) : Promise.resolve(fresh)).then((error) => {
      if (answerLookup(this.#cache.addressesOf(host), options, callback)) return;
      callback(error ?? Object.assign(new Error(`${host} has no address`), { code: 'ENOTFOUND' }), '');
    });
  };

  close(): void {
    this.watch([]);
  }

  #lookUpDue(): void {
    while (this.#lookups.size < concurrentLookupsMax) {
      const name = this.#cache.takeDue(systemClock.now());
      if (name === undefined) break;
      void this.#lookUp(name);
    }
    const { nextDueAt } = this.#cache;
    if (nextDueAt === Infinity || this.#lookups.size >= concurrentLookupsMax) this.#alarm.clear();
    else this.#alarm.set(nextDueAt - systemClock.now());
  }

  #lookUp(name: string): Promise<Error | undefined> {
    const running =
      this.#lookups.get(name) ??
      this.#resolve(name).finally(() => {
        this.#lookups.delete(name);
        this.#lookUpDue();
      });
    this.#lookups.set(name, running);
    return running;
  }

  async #resolve(name: string): Promise<Error | undefined> {
    const { resolve = systemResolve, changed } = this.#parts;
    const timeout = setTimeout(() => this.#cache.failed(name, 'timeout', Infinity), lookupTimeoutMs).unref();
    try {
      const addresses = await resolve(name);
      if (this.#cache.resolved(name, addresses, systemClock.now())) changed(this.#cache.table);
      return undefined;
    } catch (error) {
      const { code, message } = error as NodeJS.ErrnoException;
      this.#cache.failed(name, code ?? message, systemClock.now());
      return error as Error;
    } finally {
      clearTimeout(timeout);
    }
  }
}
