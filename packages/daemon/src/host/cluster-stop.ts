/**
 * Notices a request to stop the whole cluster: a transient attribute of the requesting node. All members apply it at the
 * same point in the message order, so they shut down together and no resource moves from one to the next.
 */
import { clusterStopAttribute } from '@systole/api';
import type { Cib } from '@systole/cib';
import { transientAttributes } from '@systole/crm';

export class ClusterStop {
  #nodes: Cib['status']['nodes'] | undefined;
  #members = '';
  #requests: ReadonlySet<string> = new Set();

  /**
   * Returns the node that has just requested the stop. A request that arrives together with a membership change is part of
   * the state that this node received on joining, and is not meant for it.
   */
  check({ status: { nodes } }: Cib): string | undefined {
    if (nodes === this.#nodes) return undefined;
    this.#nodes = nodes;
    const online = nodes.filter(({ inCluster }) => inCluster === 'true');
    const requests = new Map<string, string>();
    for (const state of online) {
      const value = transientAttributes(state).get(clusterStopAttribute);
      if (value !== undefined) requests.set(`${state.id} ${value}`, state.name ?? state.id);
    }
    const members = online.map(({ id }) => id).join(' ');
    const fresh = members === this.#members ? [...requests].find(([key]) => !this.#requests.has(key)) : undefined;
    this.#members = members;
    this.#requests = new Set(requests.keys());
    return fresh?.[1];
  }
}
