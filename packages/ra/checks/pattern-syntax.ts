/** The syntax of the regular expressions in checks, for both validation and matching. */

/** V8's linear-time engine has no Unicode mode, so the mode is used only for patterns that need it. */
const needsUnicode = /\\[pP]\{|\\u\{|[^\0-\uffff]/u;

/** @throws SyntaxError */
export function parsePattern(pattern: string): RegExp {
  try {
    if (needsUnicode.test(pattern)) return new RegExp(pattern, 'u');
  } catch {
    // Unicode mode is stricter. For example, it rejects the braces of a JSON object.
  }
  return new RegExp(pattern);
}

/** Why `pattern` is not a regular expression, or undefined if it is one. */
export function patternProblem(pattern: string): string | undefined {
  try {
    parsePattern(pattern);
    return undefined;
  } catch (error) {
    return (error as Error).message.replace(/^.*: /su, '').toLowerCase();
  }
}

export const literalPattern = (text: string): string => text.replaceAll(/[$()*+.?[\\\]^{|}]/gu, String.raw`\$&`);
