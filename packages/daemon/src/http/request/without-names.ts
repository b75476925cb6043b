/** Redacts the names of resources that a caller may not read. */

const isWord = /[\w.-]/;

/** Replaces the names in every string within the value. */
export function withoutNames<T>(value: T, names: ReadonlySet<string>): T {
  if (names.size === 0) return value;
  const longest = [...names].toSorted((a, b) => b.length - a.length).map((name) => RegExp.escape(name));
  const pattern = new RegExp(`(?<!${isWord.source})(?:${longest.join('|')})(?!${isWord.source})`, 'g');
  const clean = (part: unknown): unknown => {
    if (typeof part === 'string') return part.replace(pattern, 'another resource');
    if (Array.isArray(part)) return part.map(clean);
    if (typeof part !== 'object' || part === null) return part;
    return Object.fromEntries(Object.entries(part).map(([name, inner]) => [name, clean(inner)]));
  };
  return clean(value) as T;
}
