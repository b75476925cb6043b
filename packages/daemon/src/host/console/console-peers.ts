/**
 * What members tell each other of their consoles: where each is, and which passes were ended. One cluster query carries both ways, so
 * it needs no quorum. It is made after each change, and while there is a member that has not heard of it.
 */
import { checkRequest, type ConsoleNotice, type Gathered, type Revocation } from '@systole/api';
import { compacted, newTo, revocationOf } from '../../http/passes/revocations.ts';

/** Divided by the number of members to tell: a node that joins asks first, and then the others need not. */
const settleMs = 3000;
/** Members of an earlier release never answer. */
const retryMs = 30_000;

/** What survives a restart. */
export interface KnownConsoles {
  /** By node; null: its console is off. */
  readonly urls: Readonly<Record<string, string | null>>;
  readonly revocations: readonly Revocation[];
}

interface Parts {
  readonly self: string;
  readonly known: KnownConsoles;
  /** Milliseconds since 1970. */
  readonly now: () => number;
  readonly members: () => readonly string[];
  /** The answers of those who gave one. */
  readonly ask: (notice: ConsoleNotice) => Promise<Gathered['parts']>;
  readonly save: (known: KnownConsoles) => Promise<void>;
  readonly complain: (error: unknown) => void;
}

export class ConsolePeers {
  readonly #parts: Parts;
  readonly #urls: Map<string, string | null>;
  #revocations: readonly Revocation[];
  /** Members that know what this node knows; replaced when it knows more. */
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

  /** Null: it is off. Undefined: that node has never said. */
  urlOf(node: string): string | null | undefined {
    return this.#urls.get(node);
  }

  /** Where this node's console is now. */
  async announce(url: string | undefined): Promise<void> {
    const { self, complain } = this.#parts;
    if (url === (this.#urls.get(self) ?? undefined)) return;
    this.#urls.set(self, url ?? null);
    this.#informed = new Set();
    await this.#save().catch(complain);
    await this.spread();
  }

  /** In force here at once; the others are told soon. `after`: that of the pass that is meant. @throws if it is not on disk. */
  async revoke(what: Omit<Revocation, 'at'>, after = 0): Promise<void> {
    this.#add([revocationOf(this.#revocations, what, Math.max(this.#parts.now(), after + 1))]);
    this.#informed = new Set();
    this.#spreadIn(0);
    await this.#save();
  }

  /** Another member has asked: it is told what it lacks. @throws if what it told is not on disk; then it asks again. */
  async answer(notice: ConsoleNotice): Promise<ConsoleNotice> {
    this.#take(notice);
    await this.#save();
    const lacking = newTo(notice.revocations, this.#revocations);
    if (lacking.length === 0) this.#informed.add(notice.node);
    return this.#notice(lacking);
  }

  /** Members may have come or gone. `joined`: this one may have forgotten all. */
  membersChanged(joined?: string): void {
    if (this.#urls.size === 0 && this.#revocations.length === 0) return;
    const members = this.#parts.members();
    for (const name of this.#informed) if (name === joined || !members.includes(name)) this.#informed.delete(name);
    const { length } = this.#uninformed();
    if (length > 0) this.#spreadIn(settleMs / length);
  }

  /** Tells the members, unless all know. Answers with those that know now. */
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
    // Who told it may die before all have heard: it is passed on, without hurry.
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

  /** What is due sooner is not put off. */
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
