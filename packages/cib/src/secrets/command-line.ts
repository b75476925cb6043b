/** Masks the secrets in one of our own command lines, for the history. An argument's position says what kind of value it is. */
import { hidden } from '../secret-values/secret.ts';
import { maskRecipient } from './structure.ts';
import { isSecretName, maskSetting, maskValue, maskVariable } from '../secret-values/values.ts';
import { mapWords, quotedWord } from '../secret-values/words.ts';

export function maskArguments(words: readonly string[]): readonly string[] {
  const xml = words.findIndex((word) => /^\s*<\w/.test(word));
  const isAlert = words.includes('alert');
  return words.map((word, index) => {
    const [level, verb, previous = ''] = [words[index - 3], words[index - 2], words[index - 1]];
    if (xml !== -1 && index >= xml) return hidden;
    if (previous === '--setting') return maskSetting(word);
    if (previous === '--env') return maskVariable(word);
    // `resource param db set NAME VALUE` and `configure set db.NAME VALUE`
    if (verb === 'set' && level !== 'service')
      return maskValue(level === 'secret' || words[index - 4] === 'secret' ? 'secret' : lastName(previous), word);
    if (isAlert && (previous === 'to' || previous === '{')) return maskRecipient(word);
    if (/^--[\w-]+$/.test(previous) && !word.startsWith('-') && isSecretName(previous.slice(2))) return hidden;
    const [, start, name = '', value = ''] = /^((?:--|\$[\w.-]+:)?([\w.-]+)=)(.*)$/s.exec(word) ?? [];
    if (start === undefined) return maskValue('', word);
    if (start === '--setting=') return start + maskSetting(value);
    if (start === '--env=') return start + maskVariable(value);
    // The value of an option is not a parameter, even if it begins like one.
    return previous.startsWith('--') && /\s/.test(word) ? maskValue('', word) : start + maskValue(name, value);
  });
}

const lastName = (path: string): string => path.slice(path.lastIndexOf('.') + 1);

/** The command line with these arguments, as it is recorded and shown. */
export const maskedCommand = (words: readonly string[]): string => maskArguments(words).map(quotedWord).join(' ');

/** For a command line that is already text, such as one from a client of the API. */
export const maskCommandLine = (text: string): string => mapWords(text, maskArguments);

/** For an error message that points into a line: every character keeps its column. */
export const maskInPlace = (line: string): string =>
  mapWords(line, maskArguments, (masked, written) => {
    const kept = /^[\w.-]+=/.exec(masked)?.[0] ?? '';
    return (written.startsWith(kept) ? kept : '').padEnd(written.length, '*');
  });
