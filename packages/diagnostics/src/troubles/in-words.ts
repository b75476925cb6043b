/** A trouble as lines of text, for terminals, monitoring and alarms. */
import type { Trouble } from '@systole/api';
import { formatSpan, formatTime } from '../text/time.ts';

/** What is so, and why, in one line. */
export const troubleText = ({ text, cause }: Pick<Trouble, 'text' | 'cause'>): string =>
  cause === undefined ? text : `${text}${text.includes(': ') ? '; ' : ': '}${cause}`;

/** What is wrong, and below it what to do. */
export const troubleInWords = (trouble: Trouble): string =>
  [`${trouble.level}: ${troubleText(trouble)}`, ...remedies(trouble)].join('\n  → ');

/** `since 03:07:40 (3min 2s)`, with the day if it was another; empty where that is not known. `now` is milliseconds since 1970. */
export const sinceText = ({ since }: Pick<Trouble, 'since'>, now: number): string =>
  since === undefined ? '' : `since ${briefTime(since, now)} (${formatSpan(Math.max(0, now - since))})`;

function briefTime(at: number, now: number): string {
  const [day, time = ''] = formatTime(at).split(' ');
  return formatTime(now).startsWith(`${day} `) ? time : formatTime(at);
}

/** What to do, a line each: first what only people can do, then commands. */
export const remedies = ({
  advice,
  cures,
}: Pick<Trouble, 'advice'> & Partial<Pick<Trouble, 'cures'>>): readonly string[] => [
  ...(advice === undefined ? [] : [advice]),
  ...(cures ?? []).map(({ label, command }) => `${label.replace(/…$/u, '')}: ${command}`),
];
