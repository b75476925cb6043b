/** The mistakes that can be planted in a shell script. Comments, quoted text and here-documents are left alone. */
import type { Edit } from './mutant.ts';

const notCode = /<<-?\s*['"]?(\w+)['"]?[^]*?\n\s*\1$|\\.|(?<=^|\s)#.*|'[^']*'|"(?:\$\([^()]*\)|\\.|[^"\\])*"/gmu;

const opposites = new Map(
  [
    ['=', '!='],
    ['-eq', '-ne'],
    ['-lt', '-ge'],
    ['-gt', '-le'],
    ['-z', '-n'],
  ].flatMap(([one = '', other = '']) => [[one, other] as const, [other, one] as const]),
);

/** Each pattern matches the text to replace. Assignments stay, because an empty variable is rarely a subtle mistake. */
const rules: readonly (readonly [RegExp, (match: string) => string | undefined])[] = [
  // An operator in a test.
  [/(?<=\[ (?:[^\]\n]* )?)(?:!?=|-(?:eq|ne|lt|ge|gt|le|z|n))(?= [^\n]*\])/gu, (operator) => opposites.get(operator)],
  // A test that no longer restricts anything.
  [/(?<!\[)\[ [^\]\n]* \](?= &&|; then)/gu, () => 'true'],
  [/(?<!\[)\[ [^\]\n]* \](?= \|\|)/gu, () => 'false'],
  [/(?<=\s)! /gu, () => ''],
  // A failure that is ignored.
  [/(?<=\|\| )(?:return|exit|fail)\b[^;&|{}()\\\n]*$/gmu, () => 'true'],
  [/(?<=\breturn )[01]\b/gu, (status) => (status === '0' ? '1' : '0')],
  // A forgotten command, on a line of its own.
  [
    /(?<=[^\\|&]\n[\t ]+)(?!(?:if|then|else|elif|fi|case|esac|for|while|until|do|done|local|\w*log\w*)\b)[a-z_][\w-]*(?: [^;&|{}()<\\\n]*)?$/gmu,
    () => ':',
  ],
];

export function shellEdits(source: string): readonly Edit[] {
  // The mask keeps every offset. It has no line breaks, so a match that spans lines is dropped below.
  const code = source.replaceAll(notCode, (text) => (text.startsWith('#') ? ' ' : '"').repeat(text.length));
  return rules.flatMap(([pattern, replace]) =>
    [...code.matchAll(pattern)].flatMap(({ 0: match, index: start }) => {
      const [end, text] = [start + match.length, replace(match)];
      return text === undefined || source.slice(start, end).includes('\n') ? [] : { start, end, text };
    }),
  );
}
