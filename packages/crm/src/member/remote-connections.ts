/** Handles changes to the connections of remote nodes. Their replicated state is in `status/remote-nodes.ts`. */
import { type Cib, failCountName, lastFailureName } from '@systole/cib';
import type { CrmInput, CrmOptions } from '../contract/contract.ts';
import type { CrmContext } from '../contract/crm-context.ts';
import { report } from '../contract/reports.ts';
import { nodeState, transientAttributes } from '../status/node-state.ts';
import { disconnectedNodes } from '../status/remote-nodes.ts';

interface Dependencies {
  readonly options: CrmOptions;
  /** Called when the outstanding results from a remote node will never arrive. */
  readonly disconnected: (node: string) => void;
}

export class RemoteConnections {
  readonly #context: CrmContext;
  readonly #deps: Dependencies;

  constructor(context: CrmContext, deps: Dependencies) {
    this.#context = context;
    this.#deps = deps;
  }

  /** Stops waiting for results from remote nodes that have lost or changed their holder. */
  cibChanged(before: Cib, after: Cib): void {
    for (const node of disconnectedNodes(before, after)) {
      this.#context.emit(
        report('info', 'remote.released', `the connection to ${node} has closed; its resources keep running`, {
          node,
        }),
      );
      this.#deps.disconnected(node);
    }
  }

  /**
   * Failing to connect from here is not a failure of the remote node. Another member connects instead, and the node is
   * fenced only if none can reach it.
   */
  reachabilityChanged({ node, isReached, reason }: Extract<CrmInput, { type: 'remoteReached' }>): void {
    const { self } = this.#deps.options;
    const names = [failCountName(node, 'start', 0), lastFailureName(node, 'start', 0)] as const;
    const known = transientAttributes(nodeState(this.#context.cib(), self)).get(names[0]) !== undefined;
    if (known === !isReached) return;
    const at = String(Math.floor(this.#deps.options.wallClock() / 1000));
    const values = isReached ? { [names[0]]: null, [names[1]]: null } : { [names[0]]: 'INFINITY', [names[1]]: at };
    const text = isReached ? `${self} can reach ${node} again` : `${self} cannot reach ${node}: ${reason}`;
    this.#context.emit(
      report(isReached ? 'info' : 'warn', isReached ? 'remote.reached' : 'remote.unreached', text, { node }),
    );
    this.#context.post({ type: 'attributes', node: self, values });
  }
}
