/** Formats findings as text for terminals, monitoring and alerts. */
import { formatDiagnostic } from '@systole/kernel';
import type { StatusFinding } from '@systole/api';
import { formatSpan, formatTime } from '../text/time.ts';

/** The problem, followed by one line per remedy. */
export const formatStatusFinding = (finding: StatusFinding): string =>
  [formatDiagnostic(finding), ...remedies({ cures: finding.cures })].join('\n  → ');

/**
 * Returns `since 03:07:40 (3min 2s)`, including the date if it is not today, or an empty string if the time is unknown.
 * `now` is Unix time in milliseconds.
 */
export const sinceText = ({ since }: Pick<StatusFinding, 'since'>, now: number): string =>
  since === undefined ? '' : `since ${briefTime(since, now)} (${formatSpan(Math.max(0, now - since))})`;

function briefTime(at: number, now: number): string {
  const [day, time = ''] = formatTime(at).split(' ');
  return formatTime(now).startsWith(`${day} `) ? time : formatTime(at);
}

/** The suggested steps, one per line: the manual advice first, then commands. */
export const remedies = ({
  advice,
  cures,
}: Pick<StatusFinding, 'advice'> & Partial<Pick<StatusFinding, 'cures'>>): readonly string[] => [
  ...(advice === undefined ? [] : [advice]),
  ...(cures ?? []).map(({ label, command }) => `${label.replace(/…$/u, '')}: ${command}`),
];
