/** Counts the actions in flight, across transitions, for `batch-limit`, `node-action-limit` and `migration-limit`. */
import type { Transition, TransitionAction } from '@systole/pe';

export class Load {
  #total = 0;
  /** Operations of agents, by node. */
  readonly #operations = new Map<string, number>();
  /** Live migrations, by source and by target. */
  readonly #migrations = new Map<string, number>();

  /** No limit applies to fencing. */
  admits(action: TransitionAction, settings: Transition['settings']): boolean {
    const { kind, node = '' } = action;
    if (kind === 'pseudo' || kind === 'fence') return true;
    const { batchLimit, nodeActionLimit = Infinity, migrationLimit } = settings;
    if (batchLimit > 0 && this.#total >= batchLimit) return false;
    if (kind === 'rsc' && (this.#operations.get(node) ?? 0) >= nodeActionLimit) return false;
    return migrationLimit < 0 || endsOf(action).every((end) => (this.#migrations.get(end) ?? 0) < migrationLimit);
  }

  /** `by`: 1 when the action begins, -1 when it ends. */
  count(action: TransitionAction, by: number): void {
    const { kind, node = '' } = action;
    this.#total += by;
    if (kind === 'rsc') this.#operations.set(node, (this.#operations.get(node) ?? 0) + by);
    for (const end of endsOf(action)) this.#migrations.set(end, (this.#migrations.get(end) ?? 0) + by);
  }

  /** False if nothing is in flight, so that no limit can be freed by waiting. */
  get isBusy(): boolean {
    return this.#total > 0;
  }
}

const endsOf = ({ operation, source = '', target = '' }: TransitionAction): readonly string[] =>
  operation === 'migrate_to' || operation === 'migrate_from' ? [source, target] : [];
