/** Finds the shell commands in a message, so that they can be set as code, and recognizes destructive actions. */
import type { ConsoleDraft } from '@systole/api/console';

export interface Segment {
  readonly text: string;
  readonly isCommand: boolean;
}

const programs = 'systole|systemctl|journalctl|timedatectl|chronyc|passwd|usermod';
/** A command follows a colon or "run", and ends with its clause. Quoted arguments may contain anything. */
const command = new RegExp(
  `\`([^\`]+)\`|(?<=^|[:;] |\\b[Rr]un |\\b(?:with|check) )((?:${programs}) (?:'[^']*'|(?![;,.](?: |$)| \\(| (?:on|to|for|and|or|there|shows|says|first) ).)+)`,
  'g',
);

export function segmentsOf(message: string): readonly Segment[] {
  const segments: Segment[] = [];
  let end = 0;
  for (const { 0: whole, 1: quoted, index } of message.matchAll(command)) {
    segments.push({ text: message.slice(end, index), isCommand: false }, { text: quoted ?? whole, isCommand: true });
    end = index + whole.length;
  }
  return [...segments, { text: message.slice(end), isCommand: false }].filter(({ text }) => text !== '');
}

/** Whether the user has to fill in a value that only they can choose, such as a disk. */
export const hasPlaceholder = (text: string): boolean =>
  / (?:BACKUP|CALENDAR|DEVICE|DIRECTORY|NODE|PATH|SITE|URL|VALUE)\b/.test(text);

/** Whether an action takes a service or a node down, deletes something, or risks data. */
export function isDestructive(draft: ConsoleDraft): boolean {
  if ('lines' in draft)
    return draft.lines.some((line) => /^(?:(?:resource|service) stop|configure delete) /.test(line));
  if (!('act' in draft)) return false;
  return ['remove', 'restore', 'confirmDown'].includes(draft.act) || (draft.act === 'fence' && draft.action !== 'on');
}
