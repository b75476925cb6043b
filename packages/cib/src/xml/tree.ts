/**
 * Parses XML into a small tree of elements with their attributes, comments and line numbers.
 *
 * The parser is strict and does not expand custom entities, so an entity bomb is an error rather than a gigabyte of
 * memory. Size and depth are limited here, because all later code walks the tree recursively.
 */
import { fail, ok, type Result } from '@systole/kernel';
import { parseXml, XmlComment, XmlElement, XmlError, XmlText } from '@rgrove/parse-xml';
import { type Element, Lines, MAX_XML_DEPTH } from './element.ts';

/**
 * Maximum document size. A CIB with 10,000 resources on 32 nodes and its full status has about 60 million characters.
 */
const MAX_XML_CHARACTERS = 128 * 1024 * 1024;

/** Why a text cannot be parsed as XML. */
export interface XmlProblem {
  readonly message: string;
  readonly line?: number;
  readonly column?: number;
}

/** Returns the root element, or a one-sentence error with its position. */
export function parseTree(text: string): Result<Element, XmlProblem> {
  if (text.length > MAX_XML_CHARACTERS) {
    const limit = `${MAX_XML_CHARACTERS / 1024 / 1024} million`;
    return fail({ message: `the document has ${text.length} characters; the limit is ${limit}` });
  }
  if (text.trim() === '') return fail({ message: 'the document is empty' });
  try {
    const root = parseXml(text, { preserveComments: true, includeOffsets: true }).root;
    if (root === null) return fail({ message: 'the document has no root element' });
    return ok(build(root, new Lines(text), 1));
  } catch (error) {
    if (error instanceof XmlError) return fail(explain(error));
    if (error instanceof TooDeep || error instanceof RangeError) {
      return fail({ message: `elements are nested more than ${MAX_XML_DEPTH} deep`, ...lineIn(error) });
    }
    throw error;
  }
}

/** Creates an element that has no source position. */
export const makeElement = (
  name: string,
  attributes: Readonly<Record<string, string>>,
  children: Element[] = [],
): Element => ({
  name,
  attributes: Object.assign(Object.create(null) as Record<string, string>, attributes),
  children,
  comments: [],
  text: '',
  line: 0,
});

class TooDeep extends Error {
  readonly line: number;
  constructor(line: number) {
    super('too deep');
    this.line = line;
  }
}

const lineIn = (error: Error): { line?: number } => (error instanceof TooDeep ? { line: error.line } : {});

/** Keeps the first line of the parser's message; the rest is an excerpt of the text. */
function explain(error: XmlError): XmlProblem {
  const sentence = (error.message.split('\n')[0] ?? '').replace(/ \(line \d+, column \d+\)$/, '');
  return { message: `not well-formed XML: ${sentence}`, line: error.line, column: error.column };
}

const none: readonly string[] = [];

function build(source: XmlElement, lines: Lines, depth: number): Element {
  const line = lines.at(source.start);
  if (depth > MAX_XML_DEPTH) throw new TooDeep(line);
  const children: Element[] = [];
  let comments: string[] | undefined;
  let text = '';
  for (const child of source.children) {
    if (child instanceof XmlElement) children.push(build(child, lines, depth + 1));
    else if (child instanceof XmlText) text += child.text.trim();
    else if (child instanceof XmlComment) (comments ??= []).push(child.content.trim());
  }
  return { name: source.name, attributes: source.attributes, children, comments: comments ?? none, text, line };
}
