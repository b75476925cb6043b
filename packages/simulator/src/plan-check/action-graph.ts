/** Queries on the actions of a transition and their order. */
import { resourceIdOf } from '@systole/cib';
import type { Transition, TransitionAction } from '@systole/pe';

export const describeAction = ({ key, node }: TransitionAction): string => `${key} on ${node}`;

export class ActionGraph {
  readonly operations: readonly TransitionAction[];
  readonly shutdowns: readonly TransitionAction[];
  /** Without instance numbers. */
  readonly #keys: ReadonlySet<string>;
  readonly #byResource: ReadonlyMap<string, readonly TransitionAction[]>;
  readonly #fencing: readonly TransitionAction[];
  readonly #predecessors: ReadonlyMap<TransitionAction, TransitionAction[]>;

  constructor({ actions, orderings }: Pick<Transition, 'actions' | 'orderings'>) {
    this.operations = actions.filter(({ kind }) => kind === 'rsc');
    this.shutdowns = actions.filter(({ operation }) => operation === 'do_shutdown');
    this.#keys = new Set(actions.map(({ key }) => key.replace(/:\d+/u, '')));
    this.#byResource = Map.groupBy(this.operations, ({ resource = '' }) => resourceIdOf(resource));
    this.#fencing = actions.filter(({ kind, operation }) => kind === 'fence' && operation !== 'on');
    this.#predecessors = new Map(actions.map((action) => [action, []]));
    for (const pair of orderings) {
      const [first, then] = pair.map((index) => actions[index]);
      if (first === undefined || then === undefined)
        throw new RangeError(`ordering ${pair.join()} refers to no action`);
      this.#predecessors.get(then)?.push(first);
    }
  }

  /** The non-recurring operations of a resource, or of one instance such as `web:1`. Without `node`, those on any node. */
  find(resource: string, operation: string, node?: string): readonly TransitionAction[] {
    const id = resourceIdOf(resource);
    return (this.#byResource.get(id) ?? []).filter(
      (action) =>
        action.operation === operation &&
        (action.intervalMs ?? 0) === 0 &&
        (id === resource || action.resource === resource) &&
        (node === undefined || action.node === node),
    );
  }

  /** Whether any instance of the primitive undergoes the operation, even if fencing or a live migration implies it. */
  performs(resource: string, operation: string): boolean {
    return this.#keys.has(`${resource}_${operation}_0`);
  }

  fencingOf(node: string): readonly TransitionAction[] {
    return this.#fencing.filter((action) => action.node === node);
  }

  /** Whether `action` waits, directly or indirectly, for at least one of `others`. */
  waitsForAny(action: TransitionAction, others: readonly TransitionAction[]): boolean {
    if (others.length === 0) return false;
    const reached = new Set(this.#predecessors.get(action));
    for (const earlier of reached) {
      if (others.includes(earlier)) return true;
      for (const next of this.#predecessors.get(earlier) ?? []) reached.add(next);
    }
    return false;
  }

  /** Repeatedly removes the actions that nothing waits for. Only a cycle leaves any behind. */
  get hasCycle(): boolean {
    const waiting = new Map<TransitionAction, number>();
    for (const first of [...this.#predecessors.values()].flat()) waiting.set(first, (waiting.get(first) ?? 0) + 1);
    const removed = [...this.#predecessors.keys()].filter((action) => !waiting.has(action));
    for (const action of removed) {
      for (const first of this.#predecessors.get(action) ?? []) {
        waiting.set(first, (waiting.get(first) ?? 0) - 1);
        if (waiting.get(first) === 0) removed.push(first);
      }
    }
    return removed.length < this.#predecessors.size;
  }
}
