/** Only for feature set 16: moves the records of current copies to the status, once every node has a release that reads them there. */
import { type Cib, copyKeepersOf, diff, proceduresIn, volumesOf, withCopiesInStatus } from '@systole/cib';
import { clusterAuthor, type Controller, storesCopiesInStatus } from '@systole/crm';
import type { NodeContext } from './node-context.ts';

/** The id of the timer and of the requests. */
export const copiesConversionId = 'node/copies-conversion';
/** The pause before the next attempt. */
const retryMs = 1000;

export class CopiesConversion {
  readonly #self: string;
  readonly #crm: Controller;
  readonly #context: NodeContext;
  #isBusy = false;

  constructor(self: string, crm: Controller, context: NodeContext) {
    this.#self = self;
    this.#crm = crm;
    this.#context = context;
  }

  /** Called after each step of the node. */
  check(): void {
    const { cib } = this.#crm;
    if (this.#isBusy || cib.status.copies !== undefined || !this.#isDue(cib)) return;
    this.#isBusy = true;
    const request = {
      type: 'change',
      change: diff(cib, withCopiesInStatus(cib)),
      ifEpoch: cib.version.epoch,
      user: clusterAuthor,
      command: 'move the records of current copies to the status',
    } as const;
    this.#context.enqueue({ for: 'crm', input: { type: 'request', requestId: copiesConversionId, request } });
  }

  /** An absent node may still have the previous release. So may the daemon that has planned a procedure's changes. */
  #isDue({ configuration, status }: Cib): boolean {
    if (copyKeepersOf(configuration).size + volumesOf(configuration).length === 0 || proceduresIn(status).length > 0)
      return false;
    const { dc, isAgreed, quorum, members } = this.#crm.state;
    return (
      dc === this.#self &&
      isAgreed &&
      quorum === 'held' &&
      this.#crm.supports(storesCopiesInStatus) &&
      configuration.nodes.every(
        ({ name, type = 'member' }) => type !== 'member' || members.some((one) => one.name === name),
      )
    );
  }

  answered(): void {
    this.#context.startTimer(copiesConversionId, retryMs, () => (this.#isBusy = false));
  }
}
