/**
 * A fast parser for the plain XML that programs write: ASCII element names, double-quoted attributes, comments and
 * nothing else. It scans with regular expressions, which run as machine code immediately. A character-by-character
 * parser is several times slower, especially in a process that has just started.
 *
 * It reports no errors. Any other text, well-formed or not, is left entirely to the full parser (`tree.ts`).
 */
import { type Element, Lines, MAX_XML_DEPTH } from './element.ts';

const space = String.raw`[ \t\n]`;
const name = String.raw`[A-Za-z_][\w.-]*`;
/** Characters that XML forbids, and surrogates, which it allows only in pairs. */
const unusual = String.raw`\0-\x08\x0b-\x1f\ud800-\udfff\ufffe\uffff`;
/** Values with tabs or line breaks are excluded, because XML normalizes those to spaces. */
const value = String.raw`"[^"<\t\n${unusual}]*"`;
/** Each attribute uses stack space in the regular expression. No CIB element has even half this many. */
const attributesMax = 100;

const declaration = /^<\?xml version="1\.0"(?: encoding="(?:UTF|utf)-8")? ?\?>/;
const startTag = new RegExp(`<(${name})((?:${space}+${name}=${value}){0,${attributesMax}})${space}*(/?)>`, 'y');
const spaces = new RegExp(`${space}*`, 'y');
const unfitForComment = new RegExp(`[${unusual}]`);

const entities: ReadonlyMap<string, string> = new Map([
  ['&amp;', '&'],
  ['&lt;', '<'],
  ['&gt;', '>'],
  ['&quot;', '"'],
  ['&apos;', "'"],
]);
const entity = /&\w+;/g;
const otherReference = /&(?!(?:amp|lt|gt|quot|apos);)/;

/**
 * The prototype of attribute objects. V8 stores an object with a null prototype as a hash table; with this empty
 * prototype it gets a shape, which is smaller and faster.
 */
const nothing = Object.freeze(Object.create(null) as object);

type OpenElement = Element & { readonly comments: string[] };

/** The root element, identical to the full parser's result; undefined if the text is not plain XML. */
export const parsePlain = (text: string): Element | undefined => new PlainReader(text).read();

class PlainReader {
  readonly #text: string;
  readonly #lines: Lines;
  /** Interned attribute names, keyed by the text before the value, such as ` id=`. */
  readonly #names = new Map<string, string>();
  readonly #open: OpenElement[] = [];
  #root: Element | undefined;
  #at: number;

  constructor(text: string) {
    this.#text = text;
    this.#lines = new Lines(text);
    this.#at = declaration.exec(text)?.[0].length ?? 0;
  }

  read(): Element | undefined {
    const text = this.#text;
    for (this.#skipSpace(); this.#at < text.length; this.#skipSpace()) {
      const kind = text[this.#at + 1];
      const isPlain = kind === '/' ? this.#endTag() : kind === '!' ? this.#comment() : this.#startTag();
      if (!isPlain) return undefined;
    }
    return this.#open.length === 0 ? this.#root : undefined;
  }

  #skipSpace(): void {
    if (this.#text[this.#at] === '<') return;
    spaces.lastIndex = this.#at;
    spaces.test(this.#text);
    this.#at = spaces.lastIndex;
  }

  #startTag(): boolean {
    startTag.lastIndex = this.#at;
    const tag = startTag.exec(this.#text);
    if (tag === null || this.#open.length === MAX_XML_DEPTH) return false;
    const attributes = this.#attributes(tag[2] as string);
    if (attributes === undefined) return false;
    const line = this.#lines.at(this.#at);
    const element = { name: tag[1] as string, attributes, children: [], comments: [], text: '', line };
    const parent = this.#open.at(-1);
    if (parent !== undefined) parent.children.push(element);
    else if (this.#root === undefined) this.#root = element;
    else return false;
    if (tag[3] === '') this.#open.push(element);
    this.#at = startTag.lastIndex;
    return true;
  }

  #attributes(written: string): Record<string, string> | undefined {
    const hasReferences = written.includes('&');
    if (hasReferences && otherReference.test(written)) return undefined;
    const attributes = Object.create(nothing) as Record<string, string>;
    const parts = written.split('"');
    for (let at = 1; at < parts.length; at += 2) {
      const key = this.#nameIn(parts[at - 1] as string);
      if (attributes[key] !== undefined) return undefined;
      const text = parts[at] as string;
      attributes[key] = hasReferences ? text.replace(entity, (reference) => entities.get(reference) ?? '') : text;
    }
    return attributes;
  }

  #nameIn(before: string): string {
    let known = this.#names.get(before);
    if (known === undefined) this.#names.set(before, (known = before.slice(0, -1).trimStart()));
    return known;
  }

  #endTag(): boolean {
    const element = this.#open.pop();
    if (element === undefined) return false;
    const end = this.#at + '</'.length + element.name.length;
    const isEnd = this.#text[this.#at] === '<' && this.#text.startsWith(element.name, this.#at + '</'.length);
    this.#at = end + 1;
    return isEnd && this.#text[end] === '>';
  }

  #comment(): boolean {
    const text = this.#text;
    const start = this.#at + '<!--'.length;
    const end = text.indexOf('--', start);
    if (!text.startsWith('<!--', this.#at) || end === -1 || !text.startsWith('-->', end)) return false;
    const content = text.slice(start, end);
    this.#open.at(-1)?.comments.push(content.trim());
    this.#at = end + '-->'.length;
    return !unfitForComment.test(content);
  }
}
