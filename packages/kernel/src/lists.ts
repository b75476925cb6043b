/** Formats lists for messages. */

/** Maximum number of names listed in one line. */
const MAX_NAMES_SHOWN = 8;

/** Shortens a long list of names. */
export const listed = (names: readonly string[]): string =>
  names.length <= MAX_NAMES_SHOWN
    ? names.join(', ')
    : `${names.slice(0, MAX_NAMES_SHOWN).join(', ')} and ${names.length - MAX_NAMES_SHOWN} more`;

/** The lines as an indented block, to append to a sentence. */
export const indented = (lines: readonly string[]): string => lines.map((line) => `\n  ${line}`).join('');
