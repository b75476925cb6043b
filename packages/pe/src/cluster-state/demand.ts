/**
 * An action that the current state requires regardless of placement. Demands are found while the histories are read,
 * and the action stage turns them into actions.
 */
import type { Instance, PrimitiveInstance, Node } from './nodes-and-instances.ts';
import type { HistoryEntry } from './history.ts';

export type Demand =
  /**
   * A failure requires a stop on this node. `isOptional` is set if the resource later turned out to be stopped, so that
   * the stop runs only if something else requires it.
   */
  | {
      readonly type: 'stop';
      readonly instance: PrimitiveInstance;
      readonly node: Node;
      readonly isOptional: boolean;
    }
  /** A failure with `on-fail=demote`. */
  | { readonly type: 'demote'; readonly instance: PrimitiveInstance; readonly node: Node }
  /** The node is unclean and must be fenced. `hasPriorityDelay` is set if `priority-fencing-delay` may apply. */
  | { readonly type: 'fence'; readonly node: Node; readonly reason: string; readonly hasPriorityDelay: boolean }
  /** A fail count must be cleared. For a connection, `afterFencing` delays this until its node has been fenced. */
  | {
      readonly type: 'clearFailCount';
      readonly instance: PrimitiveInstance;
      readonly node: Node;
      readonly reason: string;
      readonly afterFencing?: Node;
    }
  /** A shutdown lock has expired, so the history on that node must be deleted. */
  | { readonly type: 'clearHistory'; readonly instance: PrimitiveInstance; readonly node: Node };

/** A currently active recurring operation. It keeps running unless the action stage cancels it. */
export interface ActiveRecurring {
  readonly instance: PrimitiveInstance;
  readonly node: Node;
  readonly operation: string;
  readonly intervalMs: number;
}

/** A failed operation, for status output and explanations. */
export interface FailedOperation {
  readonly instance: Instance;
  readonly node: Node;
  readonly entry: HistoryEntry;
}

/** A failure whose digest cannot be compared until the bundle has been placed. */
export interface PostponedCheck {
  readonly instance: PrimitiveInstance;
  readonly node: Node;
  readonly entry: HistoryEntry;
}

/** A score applied while the state was read. Kept only for explanations: `allowed` already includes it. */
export interface ReadScore {
  readonly instance: Instance;
  /** Absent if the score applies to all nodes. */
  readonly node?: Node;
  readonly score: number;
  /** Operator text, such as `not managed` or `no longer configured`. */
  readonly reason: string;
}
