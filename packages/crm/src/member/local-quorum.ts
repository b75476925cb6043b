/**
 * Whether this node may act, as messaging has said last; until when another partition may still believe itself quorate;
 * and what `no-quorum-policy` means for the services here.
 */
import { type Cib, clusterOption } from '@systole/cib';
import { type Instant, later } from '@systole/kernel';
import type { CrmInput, CrmOptions } from '../context/contract.ts';
import type { QuorumState } from '../context/crm-context.ts';

export class LocalQuorum {
  readonly #options: Pick<CrmOptions, 'isQuorumHeldNow'>;
  #state: QuorumState = 'unknown';
  #reason = 'no view yet';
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

  /** From then on no other partition believes itself quorate. */
  get exclusiveAt(): Instant | undefined {
    return this.#exclusiveAt;
  }

  /** When this run of the daemon held quorum for the first time. */
  get firstHeldAt(): Instant | undefined {
    return this.#firstHeldAt;
  }

  /** At this very moment, not as of the last news. */
  get isHeldNow(): boolean {
    return this.#state === 'held' && (this.#options.isQuorumHeldNow?.() ?? true);
  }

  viewInstalled(): void {
    if (this.#state !== 'unknown') this.#state = 'uncertain';
  }

  /** Returns what it was. */
  changed({ state, reason, exclusiveAfterMs }: Extract<CrmInput, { type: 'quorum' }>, now: Instant): QuorumState {
    const before = this.#state;
    this.#state = state;
    this.#reason = reason;
    if (state === 'held' && before !== 'held') {
      this.#exclusiveAt = exclusiveAfterMs === undefined ? undefined : later(now, exclusiveAfterMs);
      this.#firstHeldAt ??= now;
    }
    return before;
  }

  /** True if an operation that makes something run may begin on this node now. */
  mayStart(cib: Cib, operation: string): boolean {
    if (this.#state === 'held') return this.isHeldNow;
    const policy = clusterOption(cib.configuration, 'no-quorum-policy');
    if (this.#state !== 'lost') return false;
    return policy === 'ignore' || policy === 'freeze' || (policy === 'demote' && operation !== 'promote');
  }

  /**
   * `no-quorum-policy=fence` (`suicide`): in a partition that had quorum and lost it, each node resets itself. They cannot
   * fence each other, since that needs quorum. Returns the reason, or undefined if this node is not to reset itself.
   */
  resetReason(cib: Cib): string | undefined {
    const policy = clusterOption(cib.configuration, 'no-quorum-policy');
    const isAsked = policy === 'fence' && clusterOption(cib.configuration, 'fencing-enabled');
    if (!isAsked || this.#firstHeldAt === undefined) return undefined;
    return `quorum is lost (${this.#reason}), and no-quorum-policy is ${policy}`;
  }
}
