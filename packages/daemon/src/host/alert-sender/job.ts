/** Parses a delivery job from the daemon: one `NAME=VALUE` line per setting, an empty line, and the message as JSON. */
import type { AlertMessage } from '@systole/alerts/message-text';

export interface AlertJob {
  readonly settings: ReadonlyMap<string, string>;
  readonly message: AlertMessage;
}

export function parseCommand(text: string): AlertJob {
  const end = text.indexOf('\n\n');
  const lines = text.slice(0, end).split('\n');
  const settings = new Map(
    lines.map((line) => {
      const at = line.indexOf('=');
      return [line.slice(0, at), line.slice(at + 1)];
    }),
  );
  return { settings, message: JSON.parse(text.slice(end + 2)) as AlertMessage };
}
