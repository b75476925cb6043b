/**
 * Tracks the machines whose datagrams keep being rejected, so that the status can explain why a node does not join.
 * Most of this evidence is unauthenticated. It is only shown to operators, and never influences a decision.
 */
import type { RejectedSender } from '../context/contract.ts';
import type { EngineContext } from '../context/engine-context.ts';
import type { Header } from '../wire/packet.ts';
import type { Address } from '../view/view.ts';

/** Enough for every node of a full cluster on two links. Further senders are ignored until an entry expires. */
const sendersMax = 64;
/** Rejections must recur for this long, which rules out corrupted datagrams and those of a previous run. */
const persistsMs = 1000;
const expiresMs = 5000;

interface Entry {
  readonly sender: RejectedSender;
  readonly firstAt: number;
  lastAt: number;
}

export class RejectedSenders {
  readonly #context: Pick<EngineContext, 'now'>;
  readonly #entries = new Map<string, Entry>();

  constructor(context: Pick<EngineContext, 'now'>) {
    this.#context = context;
  }

  add(reason: RejectedSender['reason'], { sender: node }: Pick<Header, 'sender'>, { host }: Address): void {
    const { now } = this.#context;
    const key = `${reason} ${node} ${host}`;
    const known = this.#entries.get(key);
    if (known !== undefined && now - known.lastAt < expiresMs) {
      known.lastAt = now;
      return;
    }
    for (const [other, { lastAt }] of this.#entries) if (now - lastAt >= expiresMs) this.#entries.delete(other);
    if (this.#entries.size < sendersMax)
      this.#entries.set(key, { sender: { reason, node, host }, firstAt: now, lastAt: now });
  }

  get current(): readonly RejectedSender[] {
    return [...this.#entries.values()]
      .filter(({ firstAt, lastAt }) => lastAt - firstAt >= persistsMs && this.#context.now - lastAt < expiresMs)
      .map(({ sender }) => sender);
  }
}
