/** Counts the actions in flight, across transitions, for `batch-limit`, `node-action-limit` and `migration-limit`. */
import type { Transition, TransitionAction } from '@systole/pe';

export class Load {
  #total = 0;
  /** Resource operations in flight, by node. */
  readonly #operations = new Map<string, number>();
  /** Live migrations in flight, counted on both the source and the target. */
  readonly #migrations = new Map<string, number>();

  /** Whether the limits allow the action to start. No limit applies to fencing. */
  admits(action: TransitionAction, settings: Transition['settings']): boolean {
    const { kind, node = '' } = action;
    if (kind === 'pseudo' || kind === 'fence') return true;
    const { batchLimit, nodeActionLimit = Infinity, migrationLimit } = settings;
    if (batchLimit > 0 && this.#total >= batchLimit) return false;
    if (kind === 'rsc' && (this.#operations.get(node) ?? 0) >= nodeActionLimit) return false;
    return migrationLimit < 0 || endsOf(action).every((end) => (this.#migrations.get(end) ?? 0) < migrationLimit);
  }

  /** `by` is 1 when the action starts and -1 when it ends. */
  count(action: TransitionAction, by: number): void {
    const { kind, node = '' } = action;
    this.#total += by;
    if (kind === 'rsc') this.#operations.set(node, (this.#operations.get(node) ?? 0) + by);
    for (const end of endsOf(action)) this.#migrations.set(end, (this.#migrations.get(end) ?? 0) + by);
  }

  /** Whether any action is in flight. If not, waiting cannot free up a limit. */
  get isBusy(): boolean {
    return this.#total > 0;
  }
}

const endsOf = ({ operation, source = '', target = '' }: TransitionAction): readonly string[] =>
  operation === 'migrate_to' || operation === 'migrate_from' ? [source, target] : [];
