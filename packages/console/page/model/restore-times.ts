/** The times to which a service can be restored. They are in milliseconds since 1970, and fields show them in the browser's time zone. */
import type { BackupRow } from '@systole/api';
import { momentOf } from '../format.ts';
import type { Period } from './periods.ts';

/** Oldest first. Those that overlap, as after a restore, are merged. */
export function restorablePeriods({ periods }: Pick<BackupRow, 'periods'>): readonly Period[] {
  const merged: Period[] = [];
  for (const { from, to } of periods) {
    const last = merged.at(-1);
    if (last === undefined || from * 1000 > last.to) merged.push({ from: from * 1000, to: to * 1000 });
    else merged.splice(-1, 1, { from: last.from, to: Math.max(last.to, to * 1000) });
  }
  return merged;
}

/** From the oldest period until now. */
export const spanOf = (periods: readonly Period[], now: number): Period => ({
  from: periods[0]?.from ?? now,
  to: Math.max(now, periods.at(-1)?.to ?? 0),
});

/** A time in a gap becomes the end of the period before it, so that it is never later than the one that the user wanted. */
export const restorableBefore = (periods: readonly Period[], at: number): number | undefined => {
  const period = periods.findLast(({ from }) => from <= at);
  return period && Math.min(at, period.to);
};

/** The value of a `datetime-local` field, such as `2027-03-01T13:59:00`. */
export const fieldValueOf = (at: number): string =>
  new Date(at - new Date(at).getTimezoneOffset() * 60_000).toISOString().slice(0, 19);

/** Clocks change by half an hour or by one. */
const shiftsMs = [0, 1_800_000, 3_600_000];

/** The times that a value of that field can mean: none if a change of the clocks skips it, and two if it repeats it. */
function timesOf(value: string): readonly number[] {
  const first = new Date(value).getTime();
  if (Number.isNaN(first)) return [];
  return shiftsMs.map((ms) => first + ms).filter((at) => fieldValueOf(at).startsWith(value.slice(0, 19)));
}

/** Has neither while the field is empty. */
export interface Choice {
  readonly at?: number;
  readonly problem?: string;
}

/** `picked` is the position of the slider that has filled the field. Without periods, the restore checks the time itself. */
export function choiceOf(periods: readonly Period[], value: string, picked?: number): Choice {
  if (value === '') return {};
  const times = timesOf(value);
  const [at, other] = picked !== undefined && times.includes(picked) ? [picked] : times;
  if (at === undefined) return { problem: 'That time does not exist in your time zone.' };
  if (other !== undefined)
    return { problem: 'That time occurred twice, because the clocks changed. Choose it with the marker.' };
  const before = restorableBefore(periods, at);
  if (periods.length === 0 || before === at) return { at };
  const nearest =
    before === undefined
      ? `The earliest is ${momentOf(periods[0]?.from ?? at)}`
      : `The last one before it is ${momentOf(before)}`;
  return { problem: `That time cannot be restored. ${nearest}.` };
}
