/** Formats an incident as text for terminals and alerts. */
import type { Incident } from '@systole/api';
import { formatSpan } from '../text/time.ts';

/** `www is not running (for 15s): it failed to start on n1`. `now` is Unix time in milliseconds. */
export function incidentHeadline({ title, reason, since, isPast }: Incident, now: number): string {
  const span = formatSpan(Math.max(0, now - (since ?? now)))
    .replace(/^\d+ms$/u, '1s')
    .replace(/\.\ds$/u, 's');
  const when = since === undefined ? '' : isPast === true ? ` (${span} ago)` : ` (for ${span})`;
  return `${title}${when}${reason === undefined ? '' : `: ${reason}`}`;
}
