/** Distinguishes a comment inside a statement from a word that starts with `#`, such as the node attribute `#uname`. */

/** Attributes that the cluster defines, and the value that resets an option. */
const reservedWord =
  /^#(?:health|(?:uname|id|kind|is_dc|active-elsewhere|role|cluster-name|site-name|ra-version|feature-set|node-unfenced|digests-all|digests-secure|default)(?![\w-]))/i;

export const isReservedWord = (text: string): boolean => reservedWord.test(text);

/** Matches `#NAME eq …`, because a rule may compare any attribute name. */
const comparison = /^#\S+\s+(?:\w+:)?(?:eq|ne|lt|gt|lte|gte)\s/i;

interface Position {
  /** The text from the `#` to the end of its line. */
  readonly rest: string;
  /** The words of the statement so far. */
  readonly before: readonly { readonly text: string }[];
  readonly startsLine: boolean;
  /** Whether one of those words is `attributes`. */
  readonly hasAttributes: boolean;
}

export function startsComment({ rest, before, startsLine, hasAttributes }: Position): boolean {
  // This is the prompt of a pasted line: `n1:~ # crm configure …`.
  if (before.length < 3 && /^#\s+(?:sudo\s+)?(?:crm|systole)(?:\s|$)/.test(rest)) return false;
  if (/^#(?:[\s#]|$)/.test(rest)) return true;
  const previous = before.at(-1)?.text ?? '';
  if (isReservedWord(rest) || comparison.test(rest) || /^(?:not_)?defined$/i.test(previous)) return false;
  if (startsLine) return true;
  // Outside a list of pairs, it may be a command argument such as a password. After `attributes`, it may be a node
  // attribute.
  const isAmongPairs = previous.includes('=') || /^\S+=/.test(rest);
  return isAmongPairs && !hasAttributes;
}
