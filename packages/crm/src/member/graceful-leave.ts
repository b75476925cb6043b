/**
 * The shutdown of this node: it asks the DC to plan without it, waits until its resources are stopped or moved, and
 * leaves the membership.
 *
 * A node that leaves cleanly needs no fencing, and what ran on it may be started elsewhere at once. So it may leave as
 * clean only if none of the cluster's resources run on it, or if the DC, which has seen them stop, told it to go.
 */
import { clusterOption } from '@systole/cib';
import type { CrmOptions } from '../context/contract.ts';
import type { CrmContext } from '../context/crm-context.ts';
import { report } from '../context/reports.ts';
import type { LocalNodeState } from './local-node-state.ts';
import { nodeState, transientAttributes } from '../status/node-state.ts';

export const escalationTimer = 'crm.escalation';

export const firstViewTimer = 'crm.firstView';

/** A node that has no view after this time cannot get one, because its state disk has failed since it started. */
const firstViewTimeoutMs = 10_000;

export class GracefulLeave {
  readonly #options: Pick<CrmOptions, 'self' | 'wallClock'>;
  readonly #localState: LocalNodeState;
  readonly #context: CrmContext;
  #reason: string | undefined;
  #hasAsked = false;
  #hasLeft = false;

  constructor(options: Pick<CrmOptions, 'self' | 'wallClock'>, localState: LocalNodeState, context: CrmContext) {
    this.#options = options;
    this.#localState = localState;
    this.#context = context;
  }

  get isUnderWay(): boolean {
    return this.#reason !== undefined;
  }

  begin(reason: string): void {
    this.#reason = reason;
    this.#context.emit(report('info', 'node.leaving', `leaving: ${reason}`));
    const delayMs = clusterOption(this.#context.cib().configuration, 'shutdown-escalation');
    this.#context.emit({ type: 'startTimer', id: escalationTimer, delayMs });
  }

  /** Limits the wait of a node that is shut down before its first view. If nothing runs on it, it may then exit. */
  awaitFirstView(): void {
    this.#context.emit({ type: 'startTimer', id: firstViewTimer, delayMs: firstViewTimeoutMs });
  }

  /** Asks the DC to plan without this node; the attribute is the one that the policy engine reads. */
  ask(): void {
    const cib = this.#context.cib();
    const { self, wallClock } = this.#options;
    if (this.#reason === undefined || this.#hasLeft) return;
    if (!this.#localState.isMember(cib)) {
      // The CIB does not count this node as a member. If nothing runs here it may go; otherwise it joins first, with what
      // runs here, and then asks (simulator, seed 6003: it left as if clean, and its services ran on).
      if (this.#localState.isEmpty) this.go(this.#reason, true);
      return;
    }
    if (this.#hasAsked && transientAttributes(nodeState(cib, self)).has('shutdown')) return;
    this.#hasAsked = true;
    const shutdown = String(Math.floor(wallClock() / 1000));
    this.#context.post({ type: 'attributes', node: self, values: { shutdown } });
  }

  go(reason: string, isClean: boolean): void {
    if (this.#hasLeft) return;
    this.#reason ??= reason;
    this.#hasAsked = true;
    this.#hasLeft = true;
    this.#context.emit({ type: 'stopTimer', id: escalationTimer });
    this.#context.emit({ type: 'leave', reason, isClean });
  }

  escalate(): void {
    const text = 'leaving although resources may still run here: the wait for them is over';
    this.#context.emit(report('error', 'node.leftBehind', text));
    this.go('waited too long for its resources to stop', false);
  }
}
