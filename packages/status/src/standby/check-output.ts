/** The two forms of a failed standby check's description. Only the one that refers to the logs may be stored or sent in an alert. */
import { printable, sh } from '@systole/kernel';

const quotedCharactersMax = 400;

export const referringToOutput = (ending: string, service: string): string =>
  `${ending} (output: ${sh`systole service logs ${service}`})`;

/** Replaces the reference at the end of `text` with the output. */
export function quotingOutput(text: string, lines: readonly string[]): string {
  const output = printable(lines.join('; ')).slice(0, quotedCharactersMax);
  return output === '' ? text : text.replace(/ \(output: [^)]*\)$/, () => `: "${output}"`);
}
