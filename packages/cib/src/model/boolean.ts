/** Boolean values as they are written in a CIB. */
const truths: ReadonlySet<string> = new Set(['true', 'on', 'yes', 'y', '1']);
const falsehoods: ReadonlySet<string> = new Set(['false', 'off', 'no', 'n', '0']);

/**
 * Parses a boolean as Pacemaker does: true, on, yes, y, 1 and their opposites, case-insensitively. Returns undefined
 * for anything else.
 */
export function parseBoolean(text: string): boolean | undefined {
  const word = text.trim().toLowerCase();
  if (truths.has(word)) return true;
  return falsehoods.has(word) ? false : undefined;
}
