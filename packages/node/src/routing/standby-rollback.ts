/** Ends this node's standby if a program here has refused to stop. The node cannot be emptied, and would only keep the address from that program. */
import { type Cib, diff } from '@systole/cib';
import { clusterAuthor, type Controller, hasStandingRefusal, nodeState } from '@systole/crm';
import { withoutOwnerlessStandby } from '@systole/procedures/record';
import type { NodeContext } from './node-context.ts';

/** The id of the timer and of the requests. */
export const standbyRollbackId = 'node/standby-rollback';
/** The pause after a change that was refused. */
const retryMs = 1000;

export class StandbyRollback {
  readonly #self: string;
  readonly #crm: Controller;
  readonly #context: NodeContext;
  #isBusy = false;
  #checked: Cib | undefined;

  constructor(self: string, crm: Controller, context: NodeContext) {
    this.#self = self;
    this.#crm = crm;
    this.#context = context;
  }

  /** Called after each step of the node. */
  check(): void {
    const [self, { cib }] = [this.#self, this.#crm];
    if (this.#isBusy || cib === this.#checked || !this.#crm.hasJoined) return;
    this.#checked = cib;
    const own = nodeState(cib, self);
    const after = own !== undefined && hasStandingRefusal(own) ? withoutOwnerlessStandby(cib, self) : undefined;
    if (after === undefined) return;
    this.#isBusy = true;
    const command = `end the standby of ${self}, because a program has refused to stop`;
    const request = { type: 'change', change: diff(cib, after), user: clusterAuthor, command } as const;
    this.#context.enqueue({ for: 'crm', input: { type: 'request', requestId: standbyRollbackId, request } });
  }

  answered(isDone: boolean): void {
    const text = `the standby of ${this.#self} was rolled back, because a program has refused to stop; see systole status`;
    if (isDone) this.#context.report('node', 'warn', 'node.standbyRolledBack', text, {});
    this.#context.startTimer(standbyRollbackId, isDone ? 0 : retryMs, () => {
      this.#isBusy = false;
      this.#checked = undefined;
    });
  }
}
