/** Lets the DC send an alert when a replica has been broken for a while, and another when it is in sync again. */
import type { StatusReport } from '@systole/api';
import { factRequest, type FactRequest, nodeFacts, parseReplication } from '@systole/cib';
import { nodeState, transientAttributes } from '@systole/crm';
import { isOutOfSync } from '@systole/diagnostics/findings/replicas';
import { isSteady } from '@systole/diagnostics/findings/running';
import type { ClusterNode } from '@systole/node';
import { serviceNameOf } from '@systole/pe/services';

interface ReplicaReporterParts {
  readonly node: ClusterNode;
  readonly report: () => Promise<StatusReport>;
  readonly publish: (update: FactRequest) => Promise<unknown>;
}

/** A replica is reported when two checks in a row find it broken, so a planned move or a restart sends no alert. */
export class ReplicaReporter {
  readonly #parts: ReplicaReporterParts;
  #suspects: ReadonlySet<string> = new Set();
  /** The replicas with an open alert. Their attribute is lost when their node leaves the cluster. */
  readonly #alerted = new Set<string>();

  constructor(parts: ReplicaReporterParts) {
    this.#parts = parts;
  }

  async check(): Promise<void> {
    const { node: self, report, publish } = this.#parts;
    const status = await report();
    const suspects = new Set<string>();
    for (const row of status.quorate ? status.resources : []) {
      const {
        role,
        replication,
        serviceState,
        nodes: [node],
      } = row;
      if (node === undefined || (replication === undefined && role !== 'Promoted')) continue;
      const name = nodeFacts.replica.name + serviceNameOf(row);
      const key = `${node} ${name}`;
      const published = parseReplication(transientAttributes(nodeState(self.cib, node)).get(name));
      const isOpen = isOutOfSync({ replication: published });
      if (isOpen) this.#alerted.add(key);
      if (!isOutOfSync(row)) {
        if (this.#alerted.delete(key)) await publish(factRequest(node, { [name]: 'in-sync' }));
        continue;
      }
      // A missing primary has an alert of its own.
      if (isOpen || replication?.state === 'catching-up' || serviceState !== 'up' || !isSteady(status)) continue;
      suspects.add(key);
      if (!this.#suspects.has(key)) continue;
      this.#alerted.add(key);
      const { state, cause = '' } = replication ?? {};
      await publish(factRequest(node, { [name]: state === 'invalid' ? cause : `broken: ${cause}` }));
    }
    this.#suspects = suspects;
  }
}
