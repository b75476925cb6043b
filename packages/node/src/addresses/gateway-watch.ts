/**
 * Finds out whether this node's IP packets still reach a gateway. A state machine without I/O.
 *
 * An unanswered ping alone proves nothing, because many routers never answer one, and the router may be down. The node is
 * filtered only if the gateway used to answer pings, and now answers nothing but ARP.
 */

/** While an address is contested, clients may be waiting for the result. */
const pingIntervalMs = { contested: 400, otherwise: 5000 };
const lostPingsMax = 3;

export interface GatewaySituation {
  /** The node reaches another member. */
  readonly hasPeer: boolean;
  readonly isContested: boolean;
}

type GatewayStatus = 'reachable' | 'filtered' | 'unknown';

/** Whether a node that reaches no member must suspect itself. If it cannot even send heartbeats, only its gateway clears it. */
export const isIsolated = (gateway: GatewayStatus, canSend: boolean): boolean =>
  gateway === 'filtered' || (gateway === 'unknown' && !canSend);

export class GatewayWatch {
  #hasAnswered = false;
  /** The pings since the last answer, and since the last ARP reply. The latest one may still be answered. */
  #unanswered = { ip: 0, link: Infinity };
  #pingedAt = -Infinity;
  #isContested = false;

  get #isLost(): boolean {
    return this.#unanswered.ip > lostPingsMax;
  }

  get status(): GatewayStatus {
    if (!this.#hasAnswered) return 'unknown';
    if (!this.#isLost) return 'reachable';
    return this.#unanswered.link <= lostPingsMax ? 'filtered' : 'unknown';
  }

  get wakeAt(): number {
    return this.#pingedAt + pingIntervalMs[this.#isContested ? 'contested' : 'otherwise'];
  }

  answered(layer: 'ip' | 'link'): void {
    this.#unanswered[layer] = 0;
    this.#hasAnswered ||= layer === 'ip';
  }

  /** Returns the ping that is due, if any. */
  step({ hasPeer, isContested }: GatewaySituation, now: number): { readonly withArp: boolean } | undefined {
    this.#isContested = isContested;
    if (now < this.wakeAt) return undefined;
    // The node's packets reach a member, so the gateway has merely stopped answering pings.
    if (hasPeer && this.#isLost) this.#hasAnswered = false;
    const { ip, link } = this.#unanswered;
    this.#unanswered = { ip: ip + 1, link: link + 1 };
    this.#pingedAt = now;
    return { withArp: this.#hasAnswered && ip > 0 };
  }
}
