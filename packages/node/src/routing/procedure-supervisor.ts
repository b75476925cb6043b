/** Runs the daemon's part of the procedure that has the turn (`supervise.ts` in `procedures`), and commits its changes. */
import { type Cib, diff, type Procedure, procedureOfRun, withQuorum } from '@systole/cib';
import { clusterAuthor, type Controller } from '@systole/crm';
import type { Present } from '@systole/diagnostics/decision/plan';
import { turnObstacle } from '@systole/procedures/obstacles';
import type { Predicting } from '@systole/procedures/prediction';
import { needsSupervision, supervise, type Supervisor } from '@systole/procedures/supervise';
import { isOnlyRetrying } from '@systole/procedures/retries';
import type { NodeContext } from './node-context.ts';

/** The id of the timer and of the requests. Their answers are not needed, because the next tick sees the result. */
export const supervisorId = 'node/procedure';
const tickMs = 250;
/** Each check reads the whole CIB. It is rarer in a busy cluster, and for a failed procedure, which may stay for days. */
const slowTicks = 20;

/** A check, and the state on which it is based. */
interface Check {
  readonly steps: Predicting<Cib | undefined>;
  readonly cib: Cib;
  readonly procedure: Procedure;
}

export class ProcedureSupervisor {
  readonly #self: Supervisor;
  readonly #crm: Controller;
  readonly #present: () => Present;
  readonly #context: NodeContext;
  #isTimerSet = false;
  #ticks = 0;
  /** The check that is waiting for a prediction. */
  #waiting: Check | undefined;

  constructor(node: string, crm: Controller, present: () => Present, context: NodeContext) {
    this.#self = { node, startedAt: present().now };
    this.#crm = crm;
    this.#present = present;
    this.#context = context;
  }

  /** Called after each step. */
  check(): void {
    if (this.#isTimerSet || this.#waiting !== undefined || this.#procedure === undefined) return;
    this.#isTimerSet = true;
    this.#context.startTimer(supervisorId, tickMs, () => this.#tick());
  }

  /** Resumes the waiting check, unless the procedure has changed or quorum was lost in the meantime. */
  predicted(settled: Cib | undefined): void {
    const check = this.#waiting;
    this.#waiting = undefined;
    if (check !== undefined && check.procedure === this.#procedure) this.#resume(check, settled);
  }

  get #procedure(): Procedure | undefined {
    const { procedure } = this.#crm.cib.status;
    const isOurs = procedure !== undefined && needsSupervision(procedure, this.#self.node);
    return isOurs && this.#crm.state.quorum === 'held' && this.#crm.state.isAgreed ? procedure : undefined;
  }

  #tick(): void {
    this.#isTimerSet = false;
    this.#ticks += 1;
    const [procedure, present] = [this.#procedure, this.#present()];
    if (procedure === undefined) return;
    const isIdle = this.#crm.state.isSettled || isOnlyRetrying(this.#crm.cib, this.#crm.remainingActions);
    if ((!isIdle || turnObstacle(procedure, present.now).code === 'stuck') && this.#ticks % slowTicks !== 0) return;
    const cib = withQuorum(this.#crm.cib, true);
    this.#resume({ steps: supervise({ cib, present, isIdle }, procedure, this.#self), cib, procedure }, undefined);
  }

  #resume(check: Check, settled: Cib | undefined): void {
    const { steps, cib, procedure } = check;
    const result = steps.next(settled);
    if (result.done !== true) {
      this.#waiting = check;
      this.#context.emit({ type: 'predict', ...result.value });
      return;
    }
    const next = result.value;
    if (next === undefined) return;
    const { step = 'finished', failure = step } = procedureOfRun(next.status, procedure.runId) ?? {};
    const command = `${procedure.command}: ${failure}`;
    const request = { type: 'change', change: diff(cib, next), user: clusterAuthor, command } as const;
    this.#context.enqueue({ for: 'crm', input: { type: 'request', requestId: supervisorId, request } });
  }
}
