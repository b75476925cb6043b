/** Finds the instance of a clone or bundle that is, or will be, on a node. */
import type { Node } from '../cluster-state/nodes-and-instances.ts';
import type { Subject } from './plan-elements.ts';
import { assignedNode, instancesOf, presentNode } from './subject.ts';

/** For each node, the first unblocked instance of a clone or bundle that is (or will be) entirely on that node. */
type InstancesByNode = ReadonlyMap<Node, Subject>;

/** Caches the instance locations of each clone or bundle until one of its instances is unassigned. */
export class InstancePlaces {
  readonly #now = new Map<Subject, InstancesByNode>();
  readonly #next = new Map<Subject, { readonly version: number; readonly byNode: InstancesByNode }>();

  byNode(collective: Subject, when: 'now' | 'next'): InstancesByNode {
    if (when === 'now') {
      let byNode = this.#now.get(collective);
      if (byNode === undefined) this.#now.set(collective, (byNode = indexed(collective, presentNode)));
      return byNode;
    }
    const { placesVersion: version } = collective;
    let known = this.#next.get(collective);
    if (known === undefined || known.version !== version) {
      known = { version, byNode: indexed(collective, assignedNode) };
      this.#next.set(collective, known);
    }
    return known.byNode;
  }
}

function indexed(collective: Subject, placeOf: (instance: Subject) => Node | undefined): InstancesByNode {
  const byNode = new Map<Node, Subject>();
  for (const instance of instancesOf(collective)) {
    const node = placeOf(instance);
    if (node !== undefined && !byNode.has(node) && !isAnyBlocked(instance)) byNode.set(node, instance);
  }
  return byNode;
}

const isAnyBlocked = (subject: Subject): boolean => subject.isBlocked || subject.children.some(isAnyBlocked);
