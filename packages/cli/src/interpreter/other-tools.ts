/**
 * Translates `pcs` and `crm_mon` command lines pasted from guides. A command that would change something is only
 * displayed, never run, so that the user can check it first. Commands without an equivalent refer to `help`.
 */
import { translatePcs } from './pcs/translate.ts';

/** Read-only tools, which are safe to replace with the equivalent command. Their options are ignored. */
const lookingTools: ReadonlyMap<string, string> = new Map([
  ['crm_mon', 'status'],
  ['crm_verify', 'verify'],
]);

const withoutSudo = (words: readonly string[]): readonly string[] => (words[0] === 'sudo' ? words.slice(1) : words);

/** Returns the equivalent command if the line runs a read-only tool. */
export const readOnlyEquivalent = (words: readonly string[]): string | undefined =>
  lookingTools.get(withoutSudo(words)[0] ?? '');

/** Returns an error message with the equivalent command for a `pcs` line, or undefined for any other line. */
export function translateOtherTool(
  words: readonly string[],
): { readonly message: string; readonly hint: string } | undefined {
  const [program, ...rest] = withoutSudo(words);
  if (program !== 'pcs') return undefined;
  const commands = translatePcs(rest);
  return {
    message: `${program} commands are not supported in this shell; nothing was done`,
    hint: commands === undefined ? '  run help to list the available commands' : describe(commands),
  };
}

const describe = (commands: readonly string[]): string =>
  commands.length === 1
    ? `  equivalent command: ${commands[0]}`
    : ['  equivalent commands:', ...commands.map((command) => `    ${command}`)].join('\n');
