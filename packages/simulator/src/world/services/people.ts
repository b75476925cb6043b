/** Messages to people, which daemons send by a program. */
import type { AlertMessage } from '@systole/alerts/message-text';
import type { StartProcess } from '@systole/kernel';

export const isMessage = ({ id }: StartProcess): boolean => id.startsWith('alert-message/');

/** What a message tells of, by the ids of the events. */
export const eventsIn = ({ stdin }: StartProcess): readonly string[] =>
  (JSON.parse(stdin.slice(stdin.indexOf('\n\n'))) as AlertMessage).events.map(({ id }) => id);
