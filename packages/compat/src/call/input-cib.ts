/** Reads the CIB that a reporting tool works on: the cluster's, or one that the caller provides. */
import { type Cib, emptyCib, importCib, parseTree } from '@systole/cib';
import { type CommandContext, type CommandOutput, exitCodes, failure } from './command-context.ts';

/** Whether the command runs in the caller's own process, on files, rather than in the daemon. */
export const isOffline = ({ readFile, saveFile }: CommandContext): boolean =>
  readFile !== undefined || saveFile !== undefined;

/** The content of a file, or of standard input for `-`. The daemon's answer makes the helper script run the command offline. */
export function inputText(path: string, { readFile }: CommandContext): string | CommandOutput {
  if (readFile === undefined) return { ...failure(exitCodes.noInput, `cannot read ${path}`), wantedFile: path };
  const content = readFile(path);
  return content.ok ? content.value : failure(exitCodes.noInput, content.error);
}

/**
 * Parses and validates `text`, or returns the context's CIB if there is no text.
 * `malformedCode` is the exit status for a document that cannot be parsed.
 */
export function cibFromText(
  text: string | undefined,
  context: CommandContext,
  malformedCode: number,
): Cib | CommandOutput {
  if (text === undefined) {
    const isDisconnected = isOffline(context) && context.cib === emptyCib;
    return isDisconnected ? failure(exitCodes.disconnected, 'systoled is not running on this node') : context.cib;
  }
  if (context.refusesFiles === true) {
    return failure(malformedCode, 'the daemon does not work on files; upgrade the helper programs, which do');
  }
  const imported = importCib(text);
  if (!imported.ok) return failure(malformedCode, `cannot parse the CIB: ${imported.error.message}`);
  const { cib } = imported.value;
  const tree = parseTree(text);
  // As in Pacemaker, a CIB that names no schema is not validated.
  const schema = (tree.ok ? tree.value.attributes['validate-with'] : undefined) ?? 'none';
  if (schema === 'none') return cib;
  if (!isKnownSchema(schema))
    return failure(exitCodes.invalidConfiguration, `the CIB has the unknown schema "${schema}"`);
  // The schema allows anything in the status section.
  const withoutStatus =
    imported.value.mistakes.length === 0 ? imported : importCib(text.replace(/<status[\s>][^]*<\/status>/, ''));
  const { mistakes } = withoutStatus.ok ? withoutStatus.value : imported.value;
  return mistakes.length === 0
    ? cib
    : failure(
        exitCodes.invalidConfiguration,
        'the CIB is not valid:',
        ...mistakes.map(({ text: mistake }) => `  ${mistake}`),
      );
}

const isKnownSchema = (schema: string): boolean => /^(?:pacemaker-(?:[0-4]\.\d+|next)|transitional-0\.6)$/.test(schema);
