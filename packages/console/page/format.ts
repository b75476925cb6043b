/** Formats times, durations and numbers. Times are in the browser's time zone. */

const clock = new Intl.DateTimeFormat('en-GB', { hour: '2-digit', minute: '2-digit' });
const clockSeconds = new Intl.DateTimeFormat('en-GB', { hour: '2-digit', minute: '2-digit', second: '2-digit' });
const day = new Intl.DateTimeFormat('en-GB', { day: 'numeric', month: 'short' });
const weekday = new Intl.DateTimeFormat('en-GB', { weekday: 'long', day: 'numeric', month: 'long', year: 'numeric' });

const isToday = (at: number, now: number): boolean => new Date(at).toDateString() === new Date(now).toDateString();

/** `03:07`, `21 Dec 03:07`. */
export const timeOf = (at: number, now: number): string =>
  isToday(at, now) ? clock.format(at) : `${day.format(at)} ${clock.format(at)}`;

/** `21 Dec`. */
export const dateOf = (at: number): string => day.format(at);

/** `21 Dec 2026`. */
export const dateWithYearOf = (at: number): string => `${dateOf(at)} ${new Date(at).getFullYear()}`;

/** `03:07`. */
export const clockOf = (at: number): string => clock.format(at);

/** `03:07:43`. */
export const exactTimeOf = (at: number): string => clockSeconds.format(at);

/** `21 Dec 03:07:43`. */
export const momentOf = (at: number): string => `${dateOf(at)} ${exactTimeOf(at)}`;

/** `Today`, `Monday 21 December 2026`. */
export const dayOf = (at: number, now: number): string => (isToday(at, now) ? 'Today' : weekday.format(at));

/** `3 min ago`, `2 h ago`, `5 days ago`. */
export function ageOf(ms: number): string {
  const minutes = Math.floor(ms / 60_000);
  if (minutes < 1) return 'just now';
  if (minutes < 60) return `${minutes} min ago`;
  if (minutes < 48 * 60) return `${Math.floor(minutes / 60)} h ago`;
  return `${Math.floor(minutes / 1440)} days ago`;
}

/** A duration: `0.35 s`, `9.8 s`, `43 s`, `13 min`, `5.2 h`, `3 days`. */
export function durationOf(ms: number): string {
  const seconds = ms / 1000;
  if (seconds < 0.995) return `${Number(seconds.toFixed(2))} s`;
  if (seconds < 9.95) return `${seconds.toFixed(1)} s`;
  if (seconds < 119.5) return `${Math.round(seconds)} s`;
  const minutes = seconds / 60;
  if (minutes < 119.5) return `${Math.round(minutes)} min`;
  return minutes < 48 * 60 ? `${(minutes / 60).toFixed(1)} h` : `${Math.round(minutes / 1440)} days`;
}

/** Rounds down, so that availability is never overstated. */
export const percentOf = (percent: number): string => `${Math.floor(percent * 10_000 + 1e-6) / 10_000}%`;

/** `1 node`, `3 nodes`. */
export const countOf = (count: number, noun: string): string => `${count} ${noun}${count === 1 ? '' : 's'}`;

/** `a, b, c and 4 more`. */
export const listOf = (names: readonly string[], max = 3): string =>
  names.length <= max ? names.join(', ') : `${names.slice(0, max).join(', ')} and ${names.length - max} more`;
