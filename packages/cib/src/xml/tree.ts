/**
 * XML as a small tree: elements, attributes, comments, and where each stood. What is plain is read by `plain.ts`, all else
 * by the full parser, which alone says what is wrong with a text.
 *
 * The parser is strict and expands no entities of a document's own, so an "entity bomb" is an error and not a
 * gigabyte. Size and depth are bounded here, because everything after this walks the tree by recursion.
 */
import { fail, ok, type Result } from '@systole/kernel';
import { parseXml, XmlComment, XmlElement, XmlError, XmlText } from '@rgrove/parse-xml';
import { type Element, Lines, MAX_XML_DEPTH } from './element.ts';
import { parsePlain } from './plain.ts';

/** No CIB is larger: one of 10 000 resources on 32 nodes, with its whole status, has some 60 million characters. */
const MAX_XML_CHARACTERS = 128 * 1024 * 1024;

/** Why a text is not a document that can be read. */
export interface XmlProblem {
  readonly message: string;
  readonly line?: number;
  readonly column?: number;
}

/** The root element, or one sentence about what is wrong and where. */
export function parseTree(text: string): Result<Element, XmlProblem> {
  if (text.length > MAX_XML_CHARACTERS) {
    const limit = `${MAX_XML_CHARACTERS / 1024 / 1024} million`;
    return fail({ message: `the document has ${text.length} characters; the limit is ${limit}` });
  }
  if (text.trim() === '') return fail({ message: 'the document is empty' });
  const plain = parsePlain(text);
  return plain === undefined ? parseFully(text) : ok(plain);
}

export function parseFully(text: string): Result<Element, XmlProblem> {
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

/** An element made here, for upgrades. */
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

/** The first line of the parser's message is the sentence; the rest shows the place in the text. */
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
