/**
 * Graceful shutdown of this node: it asks the DC to plan without it, waits until its resources have stopped or moved,
 * and leaves the membership.
 *
 * A node that leaves cleanly is not fenced, and its resources may be started elsewhere immediately. It may therefore
 * leave cleanly only if it runs no cluster resources, or if the DC has seen them stop and instructed it to leave.
 */
import { clusterOption } from '@systole/cib';
import type { CrmOptions } from '../contract/contract.ts';
import type { CrmContext } from '../contract/crm-context.ts';
import { report } from '../contract/reports.ts';
import type { LocalNodeState } from './local-node-state.ts';
import { mayRun } from '../status/may-run.ts';
import { nodeState, transientAttributes } from '../status/node-state.ts';
import { mayReceive } from '../status/open-migrations.ts';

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

  /** Asks the DC to plan without this node, by setting the `shutdown` attribute that the policy engine reads. */
  ask(): void {
    const cib = this.#context.cib();
    const { self, wallClock } = this.#options;
    if (this.#reason === undefined || this.#hasLeft) return;
    if (!this.#localState.isMember(cib)) {
      // The CIB does not list this node as a member. It may leave if nothing runs here. Otherwise it must first join
      // and report its resources, or it would count as cleanly stopped while they keep running.
      if (this.#localState.isEmpty) this.go(this.#reason, true);
      return;
    }
    // Nodes are added to the configuration only with quorum, and the policy engine plans no shutdown for any other.
    const isConfigured = cib.configuration.nodes.some(({ name }) => name === self);
    if (!isConfigured && nodeState(cib, self)?.history.length === 0) return this.go(this.#reason, true);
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
    // A node that waits only for the stops of other members has no reason to get itself fenced.
    if (this.#context.isQuorumEnding() && this.#runsNothing()) {
      const text = 'leaving although other nodes are still stopping resources: shutdown-escalation has expired';
      this.#context.emit(report('error', 'node.leftBehind', text));
      return this.go('timed out waiting for the resources of other nodes to stop', true);
    }
    const text = 'leaving although resources may still be running on this node: shutdown-escalation has expired';
    this.#context.emit(report('error', 'node.leftBehind', text));
    this.go('timed out waiting for its resources to stop', false);
  }

  #runsNothing(): boolean {
    const cib = this.#context.cib();
    const { self } = this.#options;
    const isIdle = nodeState(cib, self)?.history.some(mayRun) === false;
    return this.#localState.isMember(cib) && isIdle && !mayReceive(cib, self, () => true);
  }
}
