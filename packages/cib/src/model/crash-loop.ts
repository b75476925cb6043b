/**
 * Recognizes a resource that keeps failing soon after it starts. A fail count cannot show this, because it does not say
 * how far apart the failures were, so the executor also counts rapid failures in the failure record.
 */
import type { OperationRecord } from './status.ts';

/** The value is the number of consecutive failures, and for how many seconds the last run lasted. */
const attribute = 'systole-crashes';
const crashesMin = 3;
/** A run counts as stable once it has lasted this much longer than a failing one would. */
const marginS = 10;
/** A later start is a fresh attempt. This exceeds the longest backoff between retries. */
const restartWithinS = 120;

/** A resource's latest one-time operation and latest failure on one node. */
interface Latest {
  readonly operation: OperationRecord | undefined;
  readonly failure: OperationRecord | undefined;
}

function crashesOf(failure: OperationRecord | undefined): { readonly count: number; readonly ranS: number } {
  const [count = 1, ranS = 0] = failure?.other?.[attribute]?.split(' ').map(Number) ?? [];
  return { count, ranS };
}

/** When the start or promotion that followed the failure completed. */
function restartedAt({ operation: record, failure }: Latest): number | undefined {
  if (record?.lastChange === undefined || failure === undefined || record.callId <= failure.callId) return undefined;
  if (record.operation !== 'start' && record.operation !== 'promote') return undefined;
  return record.lastChange + Math.floor((record.execMs ?? 0) / 1000);
}

/** Adds the count to the record of a failed monitor, if the resource had only just been restarted. */
export function withCrashCount(record: OperationRecord, before: Latest): OperationRecord {
  const since = restartedAt(before);
  if (since === undefined || record.lastChange === undefined) return record;
  const ranS = Math.max(0, record.lastChange - since);
  if (ranS > record.intervalMs / 1000 + marginS || !follows(since, before)) return record;
  const value = `${crashesOf(before.failure).count + 1} ${ranS + Math.floor((record.execMs ?? 0) / 1000)}`;
  return { ...record, other: { ...record.other, [attribute]: value } };
}

/** `now` is in seconds since the Unix epoch. */
export function isCrashLooping(latest: Latest, now: number): boolean {
  const { count, ranS } = crashesOf(latest.failure);
  const since = restartedAt(latest) ?? now;
  return count >= crashesMin && follows(since, latest) && now - since < ranS + marginS;
}

const follows = (at: number, { failure }: Latest): boolean => at - (failure?.lastChange ?? 0) <= restartWithinS;
