/** `systole verify`: checks the live configuration or a file. */
import { existsSync, readFileSync } from 'node:fs';
import { type Configuration, emptyCib } from '@systole/cib';
import { SystoleError } from '@systole/kernel';
import { verifyConfiguration } from '../editing/verify-findings.ts';
import { decodeText } from '@systole/language/text/decode';
import { Session } from '@systole/language/session';
import { readCibXml } from '../shell/cib-xml.ts';
import type { Context } from '../shell/context.ts';

export async function verify(context: Context, args: readonly string[]): Promise<number> {
  const [file] = args;
  return file === undefined
    ? await verifyConfiguration(context, (await context.client.cib()).configuration)
    : await verifyConfiguration(context, readAny(context, file), {});
}

/** Reads a configuration from Pacemaker XML or from configuration statements. */
function readAny(context: Context, file: string): Configuration {
  if (file !== '-' && !existsSync(file)) throw new SystoleError('notFound', `the file ${file} does not exist`);
  const text = file === '-' ? context.terminal.readInput() : decodeText(readFileSync(file), file);
  if (!/^\s*</.test(text)) {
    const session = new Session(emptyCib.configuration, { readFile: (path) => decodeText(readFileSync(path), path) });
    session.load(text, file, 'update');
    return session.draft.finish();
  }
  const { cib, notes } = readCibXml(text, file);
  for (const { line, element, message } of notes) context.remark(`${file}:${line}: ${element}: ${message}`);
  return cib.configuration;
}
