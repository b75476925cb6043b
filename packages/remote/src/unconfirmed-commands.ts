/**
 * Commands to a remote node that may have been lost with a link. A `forget` without an operation id gets no reply, but
 * links preserve order, so it has arrived once any later operation has.
 */
import type { RemoteCommand } from '@systole/crm';

const operationIdOf = (order: RemoteCommand): string | undefined =>
  'operationId' in order ? order.operationId : undefined;

export class UnconfirmedCommands {
  readonly #orders: RemoteCommand[] = [];

  sent(order: RemoteCommand): void {
    this.#orders.push(order);
  }

  arrived(operationId: string): void {
    this.#orders.splice(0, this.#orders.findIndex((order) => operationIdOf(order) === operationId) + 1);
  }

  /**
   * The cleanups to send again over a new link. The CIB has already dropped their history; the remote node's probe after
   * each is what reports a resource that is still running. Repeating one is harmless, since nothing has run after it.
   */
  takeCleanups(): readonly RemoteCommand[] {
    return this.#orders.splice(0).filter((order) => order.type === 'forget' && operationIdOf(order) === undefined);
  }
}
