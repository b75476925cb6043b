/**
 * Finishes the restarts, moves and relocations that the configuration records (`pending-operations.ts` in `cib`).
 * Each ends when the resources that it affects have settled, whether or not it succeeded, so nothing temporary outlives the work that it caused.
 *
 * Only the DC does this.
 */
import type { WaitingAction } from '@systole/api';
import {
  type Configuration,
  configuredNames,
  diff,
  type PendingOperation,
  pendingOperations,
  policyInput,
  withMoveKept,
  withoutOperations,
} from '@systole/cib';
import { type Answer, clusterAuthor, type Controller } from '@systole/crm';
import { affectedBy, isRecovery } from '@systole/diagnostics/decision/remaining-actions';
import { withOperationOutcomes } from '@systole/diagnostics/history/operation-outcomes';
import type { Epoch } from '@systole/kernel';
import type { NodeInput } from '../context/contract.ts';
import type { NodeContext } from './node-context.ts';

/** The pause after a change that was refused. */
const retryMs = 1000;
/** Longer than a change or a decision can take. The policy engine drops a request when a newer one arrives. */
const lostAfterMs = 35_000;

const timer = 'node/operations';
const requestId = 'node/operations';

/** Operations that a service's clients would notice. */
const interrupting: ReadonlySet<string> = new Set(['stop', 'demote', 'migrate_to']);

export class OperationFinisher {
  readonly #self: string;
  readonly #crm: Controller;
  readonly #wallClock: () => Epoch;
  readonly #context: NodeContext;
  #read: { readonly configuration: Configuration; readonly operations: readonly PendingOperation[] } | undefined;
  #settledIn: { readonly key: string; readonly operations: readonly PendingOperation[] } | undefined;
  #state: 'watching' | 'sending' = 'watching';
  /** The move whose constraints the policy engine is deciding without. */
  #trial: { readonly scheduleId: number; readonly move: PendingOperation } | undefined;
  /** Negative, unlike the ids of the controller. The daemon uses -1. */
  #scheduleId = -1;

  constructor(self: string, crm: Controller, wallClock: () => Epoch, context: NodeContext) {
    this.#self = self;
    this.#crm = crm;
    this.#wallClock = wallClock;
    this.#context = context;
  }

  /** Whether the cluster is about to finish an operation. It cannot without quorum. */
  get hasWork(): boolean {
    return this.#operations.length > 0 && this.#crm.state.quorum === 'held';
  }

  /** One entry for each resource of an unfinished operation. A relocation concerns all resources. */
  get inProgress(): readonly WaitingAction[] {
    return this.#operations.flatMap(({ kind: operation, resources }) =>
      resources.length === 0 ? [{ operation }] : resources.map((resource) => ({ operation, resource })),
    );
  }

  get #operations(): readonly PendingOperation[] {
    const { configuration } = this.#crm.cib;
    if (this.#read?.configuration !== configuration)
      this.#read = { configuration, operations: pendingOperations(configuration) };
    return this.#read.operations;
  }

  /** What the DC has left to do. One that is planning again must not have its request replaced by a trial. */
  get #remaining(): readonly WaitingAction[] | undefined {
    const { isSettled, state, dc } = this.#crm.state;
    const isIn = (...states: readonly string[]): boolean => dc !== this.#self || states.includes(state);
    if (isSettled) return isIn('dc.idle') ? [] : undefined;
    return isIn('dc.waiting', 'dc.executing') ? this.#crm.remainingActions : undefined;
  }

  /** Called after each step. */
  check(): void {
    // Any change that matters to the policy engine ends the trial.
    if (this.#trial !== undefined && this.#remaining === undefined) this.#resume();
    if (this.#state === 'sending') return;
    const due = this.#due();
    if (due === undefined || this.#crm.state.dc !== this.#self) return;
    this.#state = 'sending';
    this.#context.startTimer(timer, lostAfterMs, () => this.#resume());
    const { cib } = this.#crm;
    const configuration = withoutOperations(cib.configuration, [due]);
    if (due.kind !== 'move') return this.#send(due, configuration);
    const scheduleId = (this.#scheduleId -= 1);
    this.#trial = { scheduleId, move: due };
    const trial = policyInput({ ...cib, configuration }, true);
    this.#context.emit({ type: 'schedule', scheduleId, cib: trial, at: this.#wallClock() });
  }

  /** Returns false if the decision belongs to the controller. */
  scheduled({ scheduleId, outcome }: Extract<NodeInput, { type: 'scheduled' }>): boolean {
    if (this.#trial?.scheduleId !== scheduleId) return scheduleId < 0;
    const { move } = this.#trial;
    const { cib } = this.#crm;
    this.#trial = undefined;
    // A retry may interrupt other resources, with or without the constraints.
    const isAffected = affectedBy(cib.configuration, move.resources);
    const wouldStay =
      outcome.type === 'transition' &&
      !outcome.transition.actions.some(
        ({ operation, resource = '' }) => interrupting.has(operation) && isAffected({ operation, resource }),
      );
    this.#send(move, wouldStay ? withoutOperations(cib.configuration, [move]) : withMoveKept(cib.configuration, move));
    return true;
  }

  /** Returns false if the answer belongs to a client. */
  answered(id: string, answer: Answer): boolean {
    if (id !== requestId) return false;
    if (answer.ok) this.#resume();
    else this.#context.startTimer(timer, retryMs, () => this.#resume());
    return true;
  }

  #resume(): void {
    this.#context.stopTimer(timer);
    this.#state = 'watching';
    this.#trial = undefined;
  }

  #due(): PendingOperation | undefined {
    if (!this.hasWork) return undefined;
    const remaining = this.#remaining;
    const settled = remaining && this.#settledOperations(remaining);
    return settled?.find(({ kind }) => kind !== 'move') ?? settled?.[0];
  }

  /** An operation whose resource has failed does not wait for its retries. */
  #settledOperations(remaining: readonly WaitingAction[]): readonly PendingOperation[] {
    const { cib } = this.#crm;
    if (remaining.length === 0) return this.#operations;
    const key = JSON.stringify([cib.version, remaining]);
    if (this.#settledIn?.key !== key) {
      const awaited = remaining.filter((action) => !isRecovery(cib, action));
      const operations = this.#operations.filter(({ kind, resources }) =>
        kind === 'relocate' ? awaited.length === 0 : !awaited.some(affectedBy(cib.configuration, resources)),
      );
      this.#settledIn = { key, operations };
    }
    return this.#settledIn.operations;
  }

  /** Removing these elements restores a configuration that was admitted, so it bypasses admission control. */
  #send(operation: PendingOperation, configuration: Configuration): void {
    const { kind, resources } = operation;
    const { cib } = this.#crm;
    const [id] = resources;
    const words =
      kind === 'move' && id !== undefined
        ? configuredNames(cib.configuration).command(kind, id)
        : ['resource', kind, ...resources.slice(0, 1)];
    const ended = withOperationOutcomes(this.#crm.replica.state, {
      operation,
      self: this.#self,
      now: this.#wallClock(),
    });
    const command = [...words, '(ended)'].join(' ');
    const change = diff(cib, { ...ended, configuration });
    const request = { type: 'change', change, user: clusterAuthor, command } as const;
    this.#context.enqueue({ for: 'crm', input: { type: 'request', requestId, request } });
  }
}
