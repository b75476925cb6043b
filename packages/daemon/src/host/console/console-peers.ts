/**
 * Exchanges console URLs and session revocations between members. One cluster query carries them in both directions, so
 * no quorum is needed. It is sent after each change, and repeated until every member has responded.
 */
import { checkRequest, type ConsoleNotice, type Gathered, type Revocation } from '@systole/api';
import { compacted, newTo, revocationOf } from '../../http/sessions/revocations.ts';

/**
 * Delay after a membership change, divided by the number of members to inform. A joining node therefore sends first,
 * which saves the others from sending.
 */
const settleMs = 3000;
/** For a member that has not responded. */
const retryMs = 30_000;

/** The state that survives a restart. */
export interface KnownConsoles {
  /** By node; null if its console is disabled. */
  readonly urls: Readonly<Record<string, string | null>>;
  readonly revocations: readonly Revocation[];
}

interface Parts {
  readonly self: string;
  readonly known: KnownConsoles;
  /** Milliseconds since 1970. */
  readonly now: () => number;
  readonly members: () => readonly string[];
  /** Sends the notice to all members, and returns the responses that arrived. */
  readonly ask: (notice: ConsoleNotice) => Promise<Gathered['parts']>;
  readonly save: (known: KnownConsoles) => Promise<void>;
  readonly complain: (error: unknown) => void;
}

export class ConsolePeers {
  readonly #parts: Parts;
  readonly #urls: Map<string, string | null>;
  #revocations: readonly Revocation[];
  /** The members that have this node's current state. Replaced whenever that state changes. */
  #informed = new Set<string>();
  #saved = '';
  #due: { readonly timer: NodeJS.Timeout; readonly ms: number } | undefined;
  #turn: Promise<unknown> = Promise.resolve();

  constructor(parts: Parts) {
    this.#parts = parts;
    this.#urls = new Map(Object.entries(parts.known.urls));
    this.#revocations = parts.known.revocations;
  }

  get revocations(): readonly Revocation[] {
    return this.#revocations;
  }

  /** Null if the node's console is disabled; undefined if the node has never announced one. */
  urlOf(node: string): string | null | undefined {
    return this.#urls.get(node);
  }

  /** Announces the current URL of this node's console. */
  async announce(url: string | undefined): Promise<void> {
    const { self, complain } = this.#parts;
    if (url === (this.#urls.get(self) ?? undefined)) return;
    this.#urls.set(self, url ?? null);
    this.#informed = new Set();
    await this.#save().catch(complain);
    await this.spread();
  }

  /**
   * Takes effect on this node immediately, and reaches the other members soon. `after` is that field of the revoked
   * token. @throws if it cannot be saved.
   */
  async revoke(what: Omit<Revocation, 'at'>, after = 0): Promise<void> {
    this.#add([revocationOf(this.#revocations, what, Math.max(this.#parts.now(), after + 1))]);
    this.#informed = new Set();
    this.#spreadIn(0);
    await this.#save();
  }

  /** Like `revoke`, but does not wait for the disk: a hung disk must not keep an operator from signing in. */
  revokeSoon(what: Omit<Revocation, 'at'>): void {
    this.revoke(what).catch(this.#parts.complain);
  }

  /**
   * Handles another member's notice, and returns the revocations that it is missing. @throws if the notice cannot be
   * saved; the member then retries.
   */
  async answer(notice: ConsoleNotice): Promise<ConsoleNotice> {
    this.#take(notice);
    await this.#save();
    const lacking = newTo(notice.revocations, this.#revocations);
    if (lacking.length === 0) this.#informed.add(notice.node);
    return this.#notice(lacking);
  }

  /** Must be called when the membership changes. `joined` is a node that may have lost its state. */
  membersChanged(joined?: string): void {
    if (this.#urls.size === 0 && this.#revocations.length === 0) return;
    const members = this.#parts.members();
    for (const name of this.#informed) if (name === joined || !members.includes(name)) this.#informed.delete(name);
    const { length } = this.#uninformed();
    if (length > 0) this.#spreadIn(settleMs / length);
  }

  /** Informs the members that are not up to date, and returns those that now are. */
  spread(): Promise<readonly string[]> {
    const done = this.#turn.then(async () => {
      const informed = this.#informed;
      if (this.#uninformed().length > 0) await this.#exchange(informed).catch(this.#parts.complain);
      if (this.#uninformed().length > 0) this.#spreadIn(informed === this.#informed ? retryMs : 0);
      return [this.#parts.self, ...informed];
    });
    this.#turn = done;
    return done;
  }

  close(): void {
    clearTimeout(this.#due?.timer);
  }

  async #exchange(informed: Set<string>): Promise<void> {
    for (const part of await this.#parts.ask(this.#notice(this.#revocations))) {
      const notice = checkRequest<ConsoleNotice>('consoleNotice', part.console);
      if (!notice.ok) continue;
      informed.add(part.node);
      this.#take(notice.value);
    }
    await this.#save();
  }

  #take({ node, url, revocations }: ConsoleNotice): void {
    if (node !== this.#parts.self) this.#urls.set(node, url ?? null);
    const before = this.#revocations;
    this.#add(revocations);
    if (newTo(before, this.#revocations).length === 0) return;
    // The sender may die before it has reached all members, so this node forwards the message after a delay.
    this.#informed = new Set();
    this.#spreadIn(retryMs);
  }

  #add(revocations: readonly Revocation[]): void {
    this.#revocations = compacted([...this.#revocations, ...revocations], this.#parts.now());
  }

  #notice(revocations: readonly Revocation[]): ConsoleNotice {
    const { self } = this.#parts;
    const url = this.#urls.get(self) ?? undefined;
    return { node: self, ...(url === undefined ? {} : { url }), revocations };
  }

  #uninformed(): readonly string[] {
    return this.#parts.members().filter((name) => name !== this.#parts.self && !this.#informed.has(name));
  }

  /** Never postpones an exchange that is due sooner. */
  #spreadIn(ms: number): void {
    if (this.#due !== undefined && this.#due.ms <= ms) return;
    this.close();
    const timer = setTimeout(() => {
      this.#due = undefined;
      void this.spread();
    }, ms);
    this.#due = { timer: timer.unref(), ms };
  }

  async #save(): Promise<void> {
    const known: KnownConsoles = { urls: Object.fromEntries(this.#urls), revocations: this.#revocations };
    const text = JSON.stringify(known);
    if (text === this.#saved) return;
    await this.#parts.save(known);
    this.#saved = text;
  }
}
