/** Reads the names, references and pairs that occupy a single unquoted word of the configuration language. */

/** Settings that are written like `$NAME=VALUE` but are not pairs, in lowercase. */
const SETTINGS: readonly string[] = ['id', 'id-ref', 'role'];

const ID_START = /^[\p{L}_]/u;
const RESOURCE_START = /^[\p{L}_#$]/u;
const ATTRIBUTE_START = /^[\p{L}\p{N}_#$.-]/u;
const LINE_BREAK = /[\n\r\u2028\u2029]/u;

/** Splits at the first separator. The second part is undefined if there is no separator. */
function splitOnce(text: string, separator: string): [string, string | undefined] {
  const index = text.indexOf(separator);
  return index < 0 ? [text, undefined] : [text.slice(0, index), text.slice(index + separator.length)];
}

/** Reads `ID[:NAME]`. Neither part may be empty, and the name may contain more colons. */
function readIdAndName(text: string): { id: string; name: string | undefined } | undefined {
  const [id, name] = splitOnce(text, ':');
  return id === '' || name === '' ? undefined : { id, name };
}

/** Returns the word if it starts with an allowed character and has no `=`, which would make it a pair. */
function readName(text: string, start: RegExp): string | undefined {
  return start.test(text) && !text.includes('=') ? text : undefined;
}

/** Reads `@ID[:NAME]`, a reference to a pair defined elsewhere. The name may not contain a line break. */
export function readPairReference(text: string): { idRef: string; name?: string } | undefined {
  if (!text.startsWith('@')) return undefined;
  const target = readIdAndName(text.slice(1));
  if (target === undefined || LINE_BREAK.test(target.name ?? '')) return undefined;
  return target.name === undefined ? { idRef: target.id } : { idRef: target.id, name: target.name };
}

/** Reads `$[ID:]NAME=VALUE`. Without an ID, the name is also the ID. The value may be empty. */
export function readPairWithId(text: string): { id: string; name: string; value: string } | undefined {
  if (!text.startsWith('$')) return undefined;
  const [key, value] = splitOnce(text.slice(1), '=');
  if (value === undefined || SETTINGS.includes(key.toLowerCase())) return undefined;
  const parts = readIdAndName(key);
  return parts === undefined ? undefined : { id: parts.id, name: parts.name ?? parts.id, value };
}

/** Reads the name in a `tag` statement, dropping one trailing colon. The name has no whitespace or colons. */
export function readTagName(text: string): string | undefined {
  const name = text.endsWith(':') ? text.slice(0, -1) : text;
  return /[\s:]/u.test(name) ? undefined : readName(name, ID_START);
}

/** Reads the ID of a tag's member, which starts with a letter or an underscore. */
export function readTagMember(text: string): string | undefined {
  return readName(text, ID_START);
}

/** Reads a node attribute's name in a rule, such as `#uname`. */
export function readAttributeName(text: string): string | undefined {
  return readName(text, ATTRIBUTE_START);
}

/** Reads a reference to a resource. This is looser than an ID, to allow the names of imported resources. */
export function readResourceName(text: string): string | undefined {
  return readName(text, RESOURCE_START);
}
