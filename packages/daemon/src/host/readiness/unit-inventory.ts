/**
 * Publishes which systemd units this node uses, and remembers those of each member that goes offline. A unit can then become a
 * service without that member, if the member cannot start a second copy of it.
 */
import { hash } from 'node:crypto';
import {
  type Cib,
  type FactRequest,
  factUpdate,
  nodeFacts,
  type NodeState,
  readFact,
  stated,
  transientAttributes,
} from '@systole/cib';
import { knownIncarnation } from '@systole/crm';
import type { PeriodicCheck } from '../runtime/periodic-check.ts';

interface InventoryParts {
  readonly node: { readonly self: string; readonly cib: Cib };
  /** Undefined without systemd. */
  readonly list: () => Promise<readonly string[] | undefined>;
  readonly publish: (update: FactRequest) => Promise<unknown>;
  readonly failed: (error: unknown) => void;
}

const checkEveryMs = 3000;

/** Keeps the attribute small. A collision only makes a change wait for the node. A socket, timer or path counts as the service of the same name. */
const digestOf = (unit: string): string => hash('sha256', unit.replace(/\.\w+$/u, ''), 'base64url').slice(0, 4);

const isMember = ({ inCluster }: NodeState): boolean => inCluster === 'true';

export class UnitInventory {
  readonly #parts: InventoryParts;
  /** The last state in which each node was a member. */
  readonly #lastSeen = new Map<string, NodeState>();
  #isChecking = false;
  #hasFailed = false;

  constructor(parts: InventoryParts) {
    this.#parts = parts;
  }

  readonly periodicCheck: PeriodicCheck = {
    intervalMs: checkEveryMs,
    isNeeded: () => this.#lastSeen.has(this.#parts.node.self),
    run: () => void this.check(),
  };

  /** Call after every turn of the node. */
  update(): void {
    for (const state of this.#parts.node.cib.status.nodes)
      if (isMember(state)) this.#lastSeen.set(state.name ?? state.id, state);
  }

  /** Whether each offline member used the unit when it left. It omits a member that has not said, or has been back unseen. */
  absentUsers(unit: string): Readonly<Record<string, boolean>> {
    const entries = this.#parts.node.cib.status.nodes.flatMap((state) => {
      const name = state.name ?? state.id;
      const last = this.#lastSeen.get(name);
      if (isMember(state) || knownIncarnation(last) !== knownIncarnation(state)) return [];
      const digests = readFact(transientAttributes(last), nodeFacts.unitsInUse);
      return digests === undefined ? [] : [[name, digests.split(' ').includes(digestOf(unit))] as const];
    });
    return Object.fromEntries(entries);
  }

  async check(): Promise<void> {
    if (this.#isChecking) return;
    const { node, publish, failed } = this.#parts;
    this.#isChecking = true;
    try {
      const digests = await this.#digests();
      const update = factUpdate(node.cib, node.self, stated(nodeFacts.unitsInUse, digests));
      if (update !== undefined) await publish(update);
    } catch (error) {
      failed(error);
    }
    this.#isChecking = false;
  }

  /** After a failure, the earlier list is withdrawn, because it may be incomplete. */
  async #digests(): Promise<string | undefined> {
    try {
      const units = await this.#parts.list();
      this.#hasFailed = false;
      return units && [...new Set(units.map(digestOf))].toSorted().join(' ');
    } catch (error) {
      if (!this.#hasFailed) this.#parts.failed(error);
      this.#hasFailed = true;
      return undefined;
    }
  }
}
