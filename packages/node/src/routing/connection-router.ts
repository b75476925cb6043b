/** Connects the floating addresses' connection lists to messaging, and to the host, which reads and tickles the connections. */
import type { Controller } from '@systole/crm';
import { connectionLimit, type Tenure } from '../addresses/connection-list.ts';
import { ConnectionSharing, readConnectionsMessage } from '../addresses/connection-sharing.ts';
import type { ConnectionsObserved } from '../addresses/contract.ts';
import type { NodeContext } from './node-context.ts';

const timer = 'node/connections';

export class ConnectionRouter {
  readonly #self: string;
  readonly #crm: Controller;
  readonly #context: NodeContext;
  readonly #sharing = new ConnectionSharing();
  /** The addresses whose tickles have been logged since this node took them. */
  readonly #logged = new Set<string>();
  #view: number | undefined;
  #watched = '';

  constructor(self: string, crm: Controller, context: NodeContext) {
    this.#self = self;
    this.#crm = crm;
    this.#context = context;
  }

  update(tenures: ReadonlyMap<string, Tenure>): void {
    const { isAgreed, viewNumber } = this.#crm.state;
    this.#view = isAgreed ? viewNumber : undefined;
    this.#sharing.update(tenures, this.#view, this.#context.now());
    for (const resource of this.#logged) if (tenures.get(resource) !== 'sole') this.#logged.delete(resource);
    const resources = [...tenures].flatMap(([resource, tenure]) => (tenure === 'none' ? [] : [resource]));
    const limit = connectionLimit(tenures.size);
    const watched = resources.length === 0 ? '' : `${limit} ${resources.join(' ')}`;
    if (watched !== this.#watched) this.#context.emit({ type: 'watchConnections', resources, limit });
    this.#watched = watched;
    this.#step();
  }

  observe({ resource, open }: ConnectionsObserved): void {
    this.#sharing.observe(resource, open);
    this.#step();
  }

  delivered(from: string, message: unknown): void {
    const changes = readConnectionsMessage(message);
    if (changes === undefined) {
      const text = `ignoring a malformed list of connections from ${from}`;
      return this.#context.report('messaging', 'error', 'message.malformed', text, { from });
    }
    this.#sharing.delivered(changes, from === this.#self, this.#context.now());
    this.#step();
  }

  #step(): void {
    const now = this.#context.now();
    for (const { resource, connections } of this.#sharing.takeTickles(now)) {
      this.#context.emit({ type: 'tickleConnections', resource, connections });
      if (this.#logged.has(resource)) continue;
      this.#logged.add(resource);
      const text = `${this.#self} resets the TCP connections that clients had to ${resource} before it moved`;
      this.#context.report('node', 'info', 'address.connectionsReset', text, { node: this.#self, resource });
    }
    const message = this.#sharing.takeMessage(now);
    if (message !== undefined)
      this.#context.submit({ envelope: { to: 'connections', message }, service: 'agreed' }, this.#view);
    const { wakeAt } = this.#sharing;
    if (wakeAt === Infinity) this.#context.stopTimer(timer);
    else this.#context.startTimer(timer, Math.max(1, Math.ceil(wakeAt - now)), () => this.#step());
  }
}
