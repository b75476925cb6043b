/** Output that the `service` commands share. */
import { printable, SystoleError } from '@systole/kernel';
import type { Context } from '../../shell/context.ts';
import { ignoreRequestError } from '../../shell/failure.ts';

const logLines = 15;

/** Prints a step to standard error, also without a terminal, because these commands take a while. */
export const announce = (context: Context, text: string): void =>
  context.isJson ? undefined : context.terminal.error(`${text}\n`);

export const indented = (lines: readonly string[]): string => lines.map((line) => `\n  ${line}`).join('');

/** The end of a service's log on the node that an error names, as a paragraph to append to its message. */
export async function logAfter(context: Context, name: string, { details: { node } }: SystoleError): Promise<string> {
  if (typeof node !== 'string') return '';
  const found = await context.client.getResourceLogs({ resource: name, lines: logLines }).catch(ignoreRequestError);
  return (found?.logs ?? [])
    .filter((log) => log.node === node && log.lines.length > 0)
    .map(({ source, lines }) => `\nThe log on ${node} (${printable(source)}):${indented(lines)}`)
    .join('');
}

export const withMessage = (error: SystoleError, message: string): SystoleError =>
  new SystoleError(error.code, message, { details: error.details });
