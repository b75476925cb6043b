/** The encodings of the facts that nodes publish. Members of the previous release read them, so they cannot change. */

export interface FactSchema<Value> {
  /** Undefined if there is nothing to report. */
  encode(value: Value): string | undefined;
  /** Undefined for a text that no daemon wrote. */
  decode(text: string): Value | undefined;
}

export const text: FactSchema<string> = { encode: (value) => value, decode: (value) => value };

export const time: FactSchema<number> = {
  encode: String,
  decode: (value) => (Number(value) > 0 ? Number(value) : undefined),
};

export const flag = (word: string): FactSchema<true> => ({
  encode: () => word,
  decode: (value) => value === word || undefined,
});

/** For each field in order: its type, or the words that it may be. */
type Layout<Value> = { readonly [Name in keyof Value]-?: 'text' | 'optional text' | 'number' | readonly string[] };

/** Fields with a separator between them. The last one may contain it. */
export function fields<Value extends object>(separator: string, layout: Layout<Value>): FactSchema<Value> {
  const kinds = Object.entries<Layout<Value>[keyof Value]>(layout);
  return {
    encode: (value) => kinds.map(([name]) => String(value[name as keyof Value] ?? '')).join(separator),
    decode(encoded) {
      const words = encoded.split(separator);
      if (words.length < kinds.length) return undefined;
      const value: Record<string, string | number> = {};
      for (const [index, [name, kind]] of kinds.entries()) {
        const word = words.slice(index, index === kinds.length - 1 ? undefined : index + 1).join(separator);
        if (kind === 'number' ? !/^\d+$/u.test(word) : typeof kind !== 'string' && !kind.includes(word))
          return undefined;
        if (kind !== 'optional text' || word !== '') value[name] = kind === 'number' ? Number(word) : word;
      }
      return value as Value;
    },
  };
}

/** Keeps an attribute small, however many resources a mistake affects. */
const listedMax = 50;

const shortened = (_name: string, value: unknown): unknown =>
  Array.isArray(value) ? (value.length === 0 ? undefined : value.slice(0, listedMax)) : value;

/** An empty object or list is not published. With `short lists`, empty lists within it are omitted too, and long ones are cut. */
export const json = <Value extends object>(
  isValid: (value: Value) => boolean,
  kind: 'object' | 'list' | 'short lists' = 'object',
): FactSchema<Value> => ({
  encode(value) {
    const limited = Array.isArray(value) ? value.slice(0, listedMax) : value;
    const encoded = JSON.stringify(limited, kind === 'short lists' ? shortened : undefined);
    return encoded === '{}' || encoded === '[]' ? undefined : encoded;
  },
  decode(encoded) {
    if (!encoded.startsWith(kind === 'list' ? '[' : '{')) return undefined;
    try {
      const value = JSON.parse(encoded) as Value;
      return isValid(value) ? value : undefined;
    } catch {
      return undefined;
    }
  },
});
