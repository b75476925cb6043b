/** Marks a copy of a resource that kept running on a node after the cluster had declared that node fenced. */
import type { OperationRecord, ResourceHistory } from './status.ts';

const markKey = 'systole-fenced-copy';

/** The next start or stop replaces this record, and the mark with it. */
const isLastChange = (resource: string, { id }: OperationRecord): boolean => id === `${resource}_last_0`;

export const asFencedCopy = (history: ResourceHistory): ResourceHistory => ({
  ...history,
  operations: history.operations.map((record) =>
    isLastChange(history.id, record) ? { ...record, other: { ...record.other, [markKey]: 'true' } } : record,
  ),
});

export const isFencedCopy = ({ operations }: ResourceHistory): boolean =>
  operations.some(({ other }) => other?.[markKey] !== undefined);
