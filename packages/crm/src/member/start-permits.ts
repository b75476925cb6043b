/**
 * Tracks which resources a lost node cannot have started without this partition's knowledge. Only those may be started or
 * promoted during its grace period. `docs/design/decisions/0023-fencing-grace.md` has the safety argument.
 *
 * A permit outlives the transition that stops the resource, and the node that ran it. Every member keeps the permits, so
 * that a new DC has them too.
 */
import { type Cib, clusterOption, fencingGraceMs, type ResourceHistory } from '@systole/cib';
import { isPending, mayRun, newestOf } from '../status/may-run.ts';
import { nodeState } from '../status/node-state.ts';
import { holderOf } from '../status/remote-nodes.ts';

export interface Permits {
  /** For each `permitKey`, the most instances that have been active in this partition at once since the loss. */
  readonly counts: ReadonlyMap<string, number>;
  /** The node has received no command that this partition does not know of, so every start is permitted. */
  readonly isUnrestricted: boolean;
}

export const noPermits: Permits = { counts: new Map(), isUnrestricted: false };

/** `resource` is the name in the history, which all instances of an anonymous clone share. */
export const permitKey = (role: 'started' | 'promoted', resource: string): string => `${role} ${resource}`;

export interface ViewChange {
  readonly previous: readonly string[];
  readonly members: readonly string[];
  /** This node was the DC of the previous view, and all its commands were delivered. */
  readonly knowsAllCommands: boolean;
  /** The CIB at the end of the previous view. */
  readonly cib: Cib;
}

/** The probe results of a promoted instance: healthy, failed and degraded. */
const promotedCodes: ReadonlySet<number> = new Set([8, 9, 191]);

export class StartPermits {
  readonly #byNode = new Map<string, Permits>();
  #members: readonly string[] = [];

  /** The permits for a lost node. */
  of(node: string): Permits {
    return this.#byNode.get(node) ?? noPermits;
  }

  viewInstalled({ previous, members, knowsAllCommands, cib }: ViewChange): void {
    this.#members = members;
    const ignoresQuorum = clusterOption(cib.configuration, 'no-quorum-policy') === 'ignore';
    // A node that leaves may join a lost node's partition, and hand its resources over to it before it is fenced.
    if (ignoresQuorum) this.revoke();
    // A member of either view may have seen what has been stopped so far.
    for (const node of [...previous, ...members]) this.#byNode.delete(node);
    // The other side may have quorum too, and take over the resources of a third node that this side then fences.
    const { nodes } = cib.status;
    const hasRival = ignoresQuorum || (members.length === 1 && nodes.some(({ isRemote }) => isRemote === true));
    if (!knowsAllCommands || hasRival) return;
    const lost = previous.filter((name) => !members.includes(name) && nodeState(cib, name)?.inCluster === 'true');
    if (lost.length === 0 || fencingGraceMs(cib.configuration) === 0) return;
    const permits = { counts: activeInstances(cib), isUnrestricted: true };
    for (const name of lost) this.#byNode.set(name, permits);
  }

  /** Discards all permits, because another partition may have acted in the meantime. */
  revoke(): void {
    this.#byNode.clear();
  }

  /**
   * Grants permits for the instances that are active in this partition. `ending` is an instance whose pending operation
   * has just ended, with a result that no lost node can have received.
   */
  observe(cib: Cib, lost: readonly string[], ending?: Instance): void {
    if (lost.length === 0) return;
    const active = activeInstances(cib, ending);
    for (const node of lost) {
      const known = this.#members.includes(node) ? noPermits : this.of(node);
      const counts = new Map(known.counts);
      for (const [key, count] of active) counts.set(key, Math.max(count, counts.get(key) ?? 0));
      this.#byNode.set(node, { ...known, counts });
    }
  }
}

export interface Instance {
  readonly node: string;
  readonly resource: string;
}

/**
 * Counts the instances that are certainly active or promoted in this partition. One with a pending operation does not
 * count: a lost DC may have received the result of its stop, which is still to be resent here.
 */
function activeInstances(cib: Cib, ending?: Instance): Permits['counts'] {
  const counts = new Map<string, number>();
  const add = (key: string): unknown => counts.set(key, (counts.get(key) ?? 0) + 1);
  for (const { id, name: node = id, inCluster, isRemote, history } of cib.status.nodes) {
    if (inCluster !== 'true' || (isRemote === true && holderOf(cib, node) === undefined)) continue;
    for (const entry of history) {
      const isEnding = node === ending?.node && entry.id === ending.resource;
      if (!isEnding && entry.operations.some(isPending)) continue;
      for (const role of rolesOf(entry)) add(permitKey(role, entry.id));
    }
  }
  return counts;
}

/** The roles that an instance holds according to its last completed operation. */
export function rolesOf(history: ResourceHistory): readonly ('started' | 'promoted')[] {
  const operations = history.operations.filter(
    (record) => record.intervalMs === 0 && record.operation !== 'notify' && !isPending(record),
  );
  const last = newestOf(operations);
  if (last === undefined || last.operation === 'migrate_to' || !mayRun({ ...history, operations })) return [];
  const isPromoted = last.operation === 'promote' || (last.operation === 'monitor' && promotedCodes.has(last.exitCode));
  return isPromoted ? ['started', 'promoted'] : ['started'];
}
