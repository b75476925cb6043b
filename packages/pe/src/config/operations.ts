/** The configured operations of a primitive, with references and templates resolved. */
import type { Operation } from '@systole/cib';
import { durationOf } from './values.ts';

export interface OperationConfig {
  readonly id: string | undefined;
  readonly name: string;
  /** 0 for a non-recurring operation. */
  readonly intervalMs: number;
  readonly isEnabled: boolean;
  /** The operation as configured, with its attribute sets. `metaOf()` evaluates them. */
  readonly source: Operation;
}

export const isProbe = (operation: string, intervalMs: number): boolean => operation === 'monitor' && intervalMs === 0;

export const operationConfig = (source: Operation): OperationConfig => ({
  id: source.id,
  name: source.name,
  intervalMs: durationOf(source.interval),
  isEnabled: source.enabled ?? true,
  source,
});

const exactly = (
  operations: readonly OperationConfig[],
  name: string,
  intervalMs: number,
  withDisabled: boolean,
): OperationConfig | undefined =>
  operations.find((one) => one.intervalMs === intervalMs && one.name === name && (withDisabled || one.isEnabled));

/**
 * The configured operation with this name and interval. `migrate_to` and `migrate_from` fall back to an operation named
 * `migrate`.
 */
export function findOperation(
  operations: readonly OperationConfig[],
  name: string,
  intervalMs: number,
  withDisabled = true,
): OperationConfig | undefined {
  const found = exactly(operations, name, intervalMs, withDisabled);
  const isMigration = name === 'migrate_to' || name === 'migrate_from';
  return found ?? (isMigration ? exactly(operations, 'migrate', 0, withDisabled) : undefined);
}

export const isPromotedMonitor = (one: OperationConfig): boolean =>
  one.name === 'monitor' && one.source.role === 'Promoted' && one.intervalMs > 0 && one.isEnabled;
