/** Runs the daemon's part of the procedure that has the turn (`supervise.ts` in `procedures`), and commits its changes. */
import { diff, type Procedure, withQuorum } from '@systole/cib';
import { clusterAuthor, type Controller } from '@systole/crm';
import type { Present } from '@systole/diagnostics/decision/plan';
import { turnObstacle } from '@systole/procedures/obstacles';
import { needsSupervision, supervise, type Supervisor } from '@systole/procedures/supervise';
import { isOnlyRetrying } from '@systole/procedures/retries';
import type { NodeContext } from './node-context.ts';

/** The id of the timer and of the requests. Their answers are not needed, because the next tick sees the result. */
export const supervisorId = 'node/procedure';
const tickMs = 250;
/** Each check reads the whole CIB. It is rarer in a busy cluster, and for a failed procedure, which may stay for days. */
const slowTicks = 20;

export class ProcedureSupervisor {
  readonly #self: Supervisor;
  readonly #crm: Controller;
  readonly #present: () => Present;
  readonly #context: NodeContext;
  #isTimerSet = false;
  #ticks = 0;

  constructor(node: string, crm: Controller, present: () => Present, context: NodeContext) {
    this.#self = { node, startedAt: present().now };
    this.#crm = crm;
    this.#present = present;
    this.#context = context;
  }

  /** Called after each step. */
  check(): void {
    if (this.#isTimerSet || this.#procedure === undefined) return;
    this.#isTimerSet = true;
    this.#context.startTimer(supervisorId, tickMs, () => this.#tick());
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
    const next = supervise({ cib, present, isIdle }, procedure, this.#self);
    if (next === undefined) return;
    const { step = 'finished', failure = step } = next.status.procedure ?? {};
    const command = `${procedure.command}: ${failure}`;
    const request = { type: 'change', change: diff(cib, next), user: clusterAuthor, command } as const;
    this.#context.enqueue({ for: 'crm', input: { type: 'request', requestId: supervisorId, request } });
  }
}
