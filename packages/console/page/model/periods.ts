/** Splits a reporting period into hours or days, each with its downtime, for the availability strips. */
import type { Availability } from '@systole/api';

export interface Period {
  /** Milliseconds since 1970. */
  readonly from: number;
  readonly to: number;
}

export interface RatedPeriod extends Period {
  readonly downMs: number;
  /** `met`: there was downtime, but the target was met. `unknown`: too little was measured. */
  readonly rating: 'unknown' | 'up' | 'met' | 'missed';
}

/** Only the most recent ones are drawn. */
const periodsMax = 92;

/** Calendar hours or days in the browser's time zone, oldest first. A day is not always 24 hours long. */
export function periodsOf({ from, to }: Period, unit: 'hour' | 'day'): readonly Period[] {
  const periods: Period[] = [];
  for (let end = to; end > from && periods.length < periodsMax;) {
    const last = new Date(end - 1);
    const intoHour = (last.getMinutes() * 60 + last.getSeconds()) * 1000 + last.getMilliseconds();
    const start = unit === 'hour' ? end - 1 - intoHour : last.setHours(0, 0, 0, 0);
    periods.unshift({ from: start, to: end });
    end = start;
  }
  return periods;
}

const overlapMs = (a: Period, b: Period): number => Math.max(0, Math.min(a.to, b.to) - Math.max(a.from, b.from));

/** `target` is a percentage. */
export function rate(
  period: Period,
  { since, outages, gaps = [], removedAt = Infinity }: Availability,
  target: number,
): RatedPeriod {
  const measuredMs = overlapMs(period, { from: since, to: removedAt });
  const downMs = outages.reduce((sum, outage) => sum + overlapMs(period, outage), 0);
  const gapMs = gaps.reduce((sum, gap) => sum + overlapMs(period, gap), 0);
  const allowedMs = (measuredMs * (100 - target)) / 100;
  if (measuredMs === 0 || (downMs <= allowedMs && downMs + gapMs > allowedMs))
    return { ...period, downMs, rating: 'unknown' };
  if (downMs === 0) return { ...period, downMs, rating: 'up' };
  return { ...period, downMs, rating: 100 * (1 - downMs / measuredMs) >= target ? 'met' : 'missed' };
}
