/** Handles changes to the connections of remote nodes. Their replicated state is in `status/remote-nodes.ts`. */
import { type Cib, failCountName, lastFailureName } from '@systole/cib';
import type { CrmInput, CrmOptions } from '../contract/contract.ts';
import type { CrmContext } from '../contract/crm-context.ts';
import { connectsRemoteNodes } from '../contract/feature-set.ts';
import { report } from '../contract/reports.ts';
import { nodeState, transientAttributes } from '../status/node-state.ts';
import { disconnectedNodes, unknownRemotes } from '../status/remote-nodes.ts';

interface Dependencies {
  readonly options: CrmOptions;
  readonly commonFeatureSet: () => number;
  /** Called when the outstanding results from a remote node will never arrive. */
  readonly disconnected: (node: string) => void;
}

export class RemoteConnections {
  readonly #context: CrmContext;
  readonly #deps: Dependencies;
  /** The common feature set when this node last had quorum. */
  #lastFeatureSet = connectsRemoteNodes;

  constructor(context: CrmContext, deps: Dependencies) {
    this.#context = context;
    this.#deps = deps;
  }

  /**
   * Registers the configured remote nodes once an upgrade is complete. Older DCs never connected to them, so they are
   * not lost, and must not be fenced for being unreachable.
   */
  registerAfterUpgrade(dc: string | undefined): void {
    if (this.#context.quorum() !== 'held' || !this.#context.isAgreed()) return;
    const before = this.#lastFeatureSet;
    this.#lastFeatureSet = this.#deps.commonFeatureSet();
    if (dc !== this.#deps.options.self || before >= connectsRemoteNodes || this.#lastFeatureSet < connectsRemoteNodes)
      return;
    const nodes = unknownRemotes(this.#context.cib());
    if (nodes.length > 0) this.#context.post({ type: 'newRemotes', nodes });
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
