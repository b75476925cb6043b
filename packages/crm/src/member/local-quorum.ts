/**
 * This node's quorum state as last reported by messaging, the time from which it is exclusive, and what
 * `no-quorum-policy` means for local resources.
 */
import { type Cib, clusterOption } from '@systole/cib';
import { type Instant, later } from '@systole/kernel';
import type { CrmInput, CrmOptions } from '../contract/contract.ts';
import type { QuorumState } from '../contract/crm-context.ts';

export class LocalQuorum {
  readonly #options: Pick<CrmOptions, 'isQuorumHeldNow'>;
  #state: QuorumState = 'unknown';
  #reason = 'this node has not joined the cluster yet';
  #isSuperseded = false;
  #exclusiveAt: Instant | undefined;
  #firstHeldAt: Instant | undefined;

  constructor(options: Pick<CrmOptions, 'isQuorumHeldNow'>) {
    this.#options = options;
  }

  get state(): QuorumState {
    return this.#state;
  }

  get reason(): string {
    return this.#reason;
  }

  /** Whether a restored cluster has replaced this one. */
  get isSuperseded(): boolean {
    return this.#isSuperseded;
  }

  /** The `no-quorum-policy` that applies to this node. */
  policy(cib: Cib): string {
    return this.#isSuperseded ? 'stop' : clusterOption(cib.configuration, 'no-quorum-policy');
  }

  /** The time from which no other partition can still consider itself quorate. */
  get exclusiveAt(): Instant | undefined {
    return this.#exclusiveAt;
  }

  /** When this run of the daemon first held quorum. */
  get firstHeldAt(): Instant | undefined {
    return this.#firstHeldAt;
  }

  /** Whether quorum is held at this instant, as opposed to at the last `quorum` input. */
  get isHeldNow(): boolean {
    return this.#state === 'held' && (this.#options.isQuorumHeldNow?.() ?? true);
  }

  viewInstalled(): void {
    if (this.#state !== 'unknown') this.#state = 'uncertain';
  }

  /** Updates the state, and returns the previous one. */
  changed(
    { state, reason, exclusiveAfterMs, isSuperseded = false }: Extract<CrmInput, { type: 'quorum' }>,
    now: Instant,
  ): QuorumState {
    const before = this.#state;
    this.#state = state;
    this.#reason = reason;
    this.#isSuperseded = isSuperseded;
    if (state === 'held' && before !== 'held') {
      this.#exclusiveAt = exclusiveAfterMs === undefined ? undefined : later(now, exclusiveAfterMs);
      this.#firstHeldAt ??= now;
    }
    return before;
  }

  /** Whether an operation that activates a resource may start on this node now. */
  mayStart(cib: Cib, operation: string): boolean {
    if (this.#state === 'held') return this.isHeldNow;
    const policy = this.policy(cib);
    if (this.#state !== 'lost') return false;
    return policy === 'ignore' || policy === 'freeze' || (policy === 'demote' && operation !== 'promote');
  }

  /**
   * Implements `no-quorum-policy=fence` (`suicide`): each node in a partition that has lost quorum resets itself. The
   * nodes cannot fence each other, since that requires quorum. Returns the reason, or undefined if this node must not
   * reset.
   */
  resetReason(cib: Cib): string | undefined {
    const policy = this.policy(cib);
    const isAsked = policy === 'fence' && clusterOption(cib.configuration, 'fencing-enabled');
    if (!isAsked || this.#firstHeldAt === undefined) return undefined;
    return `quorum is lost (${this.#reason}), and no-quorum-policy is ${policy}`;
  }
}
