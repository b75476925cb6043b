/** Offline `configure`, which works on files without a daemon: `--base`, `--file`, `--to-xml` and `--from-xml`. */
import { addedViolations } from '@systole/admission/lint/rules';
import { type Cib, emptyCib, exportCib } from '@systole/cib';
import { formatDiagnostic } from '@systole/kernel';
import { Session, withoutPrompt } from '@systole/language/session';
import { readText } from '@systole/language/text/words';
import { asStatement, host, printRemarks } from '../../editing/editing-session.ts';
import { isQuitting } from '../../interpreter/script.ts';
import { configureOptions } from '../../options/configure.ts';
import { readCibXml } from '../../shell/cib-xml.ts';
import { extractOptions } from '../../shell/command-options.ts';
import { readTextFile } from '../../shell/compressed-file.ts';
import type { Context } from '../../shell/context.ts';

export const readCibFile = (path: string): Cib => readCibXml(readTextFile(path), path).cib;

/**
 * `configure --base BASE.xml --file INPUT.crm --to-xml`: applies statements to a CIB file and prints the resulting CIB.
 */
export function toXml(context: Context, args: readonly string[]): void {
  const { values, positionals: own } = extractOptions(args, configureOptions);
  const base = values.base === undefined ? emptyCib : readCibFile(values.base);
  const session = new Session(base.configuration, host(context));
  const { file } = context.options;
  if (file !== undefined) runFile(session, host(context).readFile(file), file);
  if (own.length > 0) session.execute(asStatement(own));
  const configuration = session.draft.finish();
  printRemarks(context, session);
  for (const finding of addedViolations(base.configuration, configuration))
    context.remark(formatDiagnostic({ ...finding, level: 'warning' }));
  context.out(exportCib({ ...base, configuration }));
}

/** Shell commands that may appear in a script. They do not affect the configuration and are skipped. */
const shellWords = new Set(['configure', 'verify', 'up', 'end', 'back']);

function runFile(session: Session, text: string, file: string): void {
  for (const statement of readText(text, file).statements) {
    if (isQuitting(statement)) return;
    const { words: left } = withoutPrompt(statement).statement;
    if (left.length !== 1 || !shellWords.has(left[0]?.text ?? '')) session.execute(statement);
  }
}
