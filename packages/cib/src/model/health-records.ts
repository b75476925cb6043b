/** What operation records contain about a resource's health check, in their `other` attributes. */
import type { OperationRecord } from './status.ts';

export const healthName = 'systole-health';
/** On a failure record: how many milliseconds the last successful start took, including the wait for the check. */
export const usualStartName = 'systole-usual-start';

/**
 * The state of a running service whose check fails. `failing`: the check passed before, and the failure is still within
 * its tolerance. `unhealthy`: the check has not passed since the start, which was counted as a failure.
 */
export type Health = 'failing' | 'unhealthy';

export function healthOf({ other }: OperationRecord): Health | undefined {
  const value = other?.[healthName];
  return value === 'failing' || value === 'unhealthy' ? value : undefined;
}

/** Marks the failure record of a start that left the service running but unhealthy. */
export const asUnhealthyStart = (failure: OperationRecord): OperationRecord => ({
  ...failure,
  other: { ...failure.other, [healthName]: 'not-ready' },
});

export const isUnhealthyStart = ({ other }: OperationRecord): boolean => other?.[healthName] === 'not-ready';

export const usualStartOf = ({ other }: OperationRecord): number | undefined =>
  Number(other?.[usualStartName]) || undefined;

/** On a monitor's record, once its check has begun to fail for the second time. */
export const repeatedFailureName = 'systole-check-failures';

/** When the last two periods of a failing check began, in seconds since the Unix epoch. */
interface RepeatedFailure {
  readonly previous: number;
  readonly latest: number;
}

export const formatRepeatedFailure = ({ previous, latest }: RepeatedFailure): string => `${previous} ${latest}`;

export function repeatedFailureOf({ other }: OperationRecord): RepeatedFailure | undefined {
  const [, previous, latest] = /^(\d+) (\d+)$/.exec(other?.[repeatedFailureName] ?? '') ?? [];
  return previous === undefined ? undefined : { previous: Number(previous), latest: Number(latest) };
}
