/** Parses the SINCE argument of the history commands. */
import { parseDuration } from '@systole/kernel';

/**
 * Accepts a duration before now (`2h`) or a date. @returns Unix time in milliseconds, or undefined if the text is
 * neither.
 */
export function readSince(text: string, now: number): number | undefined {
  if (/^\d+\s*[a-z]+$/i.test(text) || text.startsWith('P')) {
    const duration = parseDuration(text);
    return duration.ok ? now - duration.value : undefined;
  }
  if (!/^\d{4}-\d\d/.test(text)) return undefined;
  const date = Date.parse(text);
  return Number.isNaN(date) ? undefined : date;
}
