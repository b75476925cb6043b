/** Compares the age of operation records from different nodes, whose call ids are unrelated. */
import type { OperationRecord } from './status.ts';

/** A simulated result belongs to no transition. */
export const isSimulated = ({ transitionKey }: OperationRecord): boolean => transitionKey?.split(':')[1] === '-1';

/** How many transitions after `b`'s was `a` requested? Undefined unless the same DC requested both. */
export function transitionsBetween(a: OperationRecord, b: OperationRecord): number | undefined {
  const [, later, , dc] = a.transitionKey?.split(':') ?? [];
  const [, earlier, , otherDc] = b.transitionKey?.split(':') ?? [];
  return dc !== undefined && dc === otherDc && !isSimulated(a) && !isSimulated(b)
    ? Number(later) - Number(earlier)
    : undefined;
}

/** Whether a record on a migration's target is newer than its `migrate_to`, if the order of delivery is unknown. */
export function followsDeparture(record: OperationRecord, departure: OperationRecord): boolean {
  const seconds = (record.lastChange ?? Number.NaN) - (departure.lastChange ?? Number.NaN);
  // The clocks of two nodes may differ, so transition numbers are better evidence.
  const distance = transitionsBetween(record, departure) ?? (seconds || 0);
  return record.operation === 'migrate_from' ? distance >= 0 : distance > 0;
}
