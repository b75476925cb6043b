/** Shortens a long list of names. */

/** Maximum number of names listed in one line. */
const MAX_NAMES_SHOWN = 8;

export const listed = (names: readonly string[]): string =>
  names.length <= MAX_NAMES_SHOWN
    ? names.join(', ')
    : `${names.slice(0, MAX_NAMES_SHOWN).join(', ')} and ${names.length - MAX_NAMES_SHOWN} more`;
