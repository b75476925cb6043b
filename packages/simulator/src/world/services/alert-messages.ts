/** Alert messages, which a daemon sends by running a program. */
import type { AlertMessage } from '@systole/alerts/message-text';
import type { StartProcess } from '@systole/kernel';

export const isAlertMessage = ({ id }: StartProcess): boolean => id.startsWith('alert-message/');

/** The ids of the events that an alert message reports. */
export const eventsIn = ({ stdin }: StartProcess): readonly string[] =>
  (JSON.parse(stdin.slice(stdin.indexOf('\n\n'))) as AlertMessage).events.map(({ id }) => id);
