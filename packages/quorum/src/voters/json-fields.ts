/** Reads the JSON of a datagram, which may be malformed. */

type Fields = Readonly<Record<string, unknown>>;

/** Returns undefined unless the input is a JSON object of acceptable size. */
export function parseFields(bytes: Uint8Array, bytesMax: number): Fields | undefined {
  if (bytes.byteLength > bytesMax) return undefined;
  try {
    return fieldsIn(JSON.parse(new TextDecoder('utf-8', { fatal: true }).decode(bytes)));
  } catch {
    return undefined; // not UTF-8, or not JSON: the host counts it as malformed
  }
}

export const fieldsIn = (value: unknown): Fields | undefined =>
  typeof value === 'object' && value !== null && !Array.isArray(value) ? (value as Fields) : undefined;

export const isCount = (value: unknown): value is number => Number.isSafeInteger(value) && (value as number) >= 0;
