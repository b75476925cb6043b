/** Publishes the remote and guest nodes whose links this member is retrying, so that no status calls their services healthy. */
import { factUpdate, type NodeState, nodeFacts, statedFor } from '@systole/cib';
import { type Controller, nodeState } from '@systole/crm';
import type { RemoteLinks } from '@systole/remote/remote-links';
import type { NodeContext } from './node-context.ts';

/** The id of the timer and of the attribute updates. */
export const brokenLinksId = 'node/broken-links';
/** The pause after an update, which limits the updates for a flapping link, and the repeats of a refused one. */
const pauseMs = 200;

export class BrokenLinks {
  readonly #self: string;
  readonly #crm: Controller;
  readonly #links: RemoteLinks;
  readonly #context: NodeContext;
  #isBusy = false;
  /** The last state in which nothing had to be published. */
  #agreed: { readonly attributes: NodeState['transientAttributes'] | undefined; readonly nodes: string } | undefined;

  constructor(self: string, crm: Controller, links: RemoteLinks, context: NodeContext) {
    this.#self = self;
    this.#crm = crm;
    this.#links = links;
    this.#context = context;
  }

  /** Called after each step of the node. */
  check(): void {
    if (this.#isBusy || !this.#crm.hasJoined) return;
    const [{ cib }, { broken }] = [this.#crm, this.#links];
    const [attributes, nodes] = [nodeState(cib, this.#self)?.transientAttributes, broken.join(' ')];
    if (this.#agreed?.nodes === nodes && this.#agreed.attributes === attributes) return;
    const values = broken.map((node) => [node, true] as const);
    const request = factUpdate(cib, this.#self, statedFor(nodeFacts.brokenLink, values));
    this.#isBusy = request !== undefined;
    if (request === undefined) this.#agreed = { attributes, nodes };
    else this.#context.enqueue({ for: 'crm', input: { type: 'request', requestId: brokenLinksId, request } });
  }

  answered(): void {
    this.#context.startTimer(brokenLinksId, pauseMs, () => (this.#isBusy = false));
  }
}
