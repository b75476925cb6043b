/** Serializes XML with one element per line, two spaces of indentation, and attributes in the given order. */

/** An element to serialize. Undefined attributes are omitted; comments precede the children. */
export interface Output {
  readonly name: string;
  readonly attributes: Readonly<Record<string, string | undefined>>;
  readonly children?: readonly Output[];
  readonly comments?: readonly string[];
  /** Text content, instead of children. */
  readonly content?: string;
}

const escapes: Readonly<Record<string, string>> = {
  '&': '&amp;',
  '<': '&lt;',
  '>': '&gt;',
  '"': '&quot;',
  '\n': '&#10;',
  '\r': '&#13;',
  '\t': '&#9;',
};

/** Characters that XML cannot represent even when escaped. They are written as the replacement character. */
// eslint-disable-next-line no-control-regex
const forbidden = /[\u0000-\u0008\u000b\u000c\u000e-\u001f\ufffe\uffff]|\p{Surrogate}/gu;

export const escapeXml = (text: string): string =>
  text.replace(forbidden, '\ufffd').replace(/[&<>"\n\r\t]/g, (character) => escapes[character] ?? character);

/** An XML comment must not contain two consecutive hyphens or end with one. */
const comment = (text: string): string => `<!--${text.replace(/-(?=-|$)/g, '- ').replace(forbidden, '\ufffd')}-->`;

/** Serializes a document, with a trailing newline. */
export function writeXml(root: Output): string {
  const lines: string[] = [];
  const write = (element: Output, indent: string): void => {
    let open = `${indent}<${element.name}`;
    for (const [name, value] of Object.entries(element.attributes)) {
      if (value !== undefined) open += ` ${name}="${escapeXml(value)}"`;
    }
    if (element.content !== undefined) {
      lines.push(`${open}>${escapeXml(element.content)}</${element.name}>`);
      return;
    }
    const children = element.children ?? [];
    const comments = element.comments ?? [];
    if (children.length === 0 && comments.length === 0) {
      lines.push(`${open}/>`);
      return;
    }
    lines.push(`${open}>`);
    for (const text of comments) lines.push(`${indent}  ${comment(text)}`);
    for (const child of children) write(child, `${indent}  `);
    lines.push(`${indent}</${element.name}>`);
  };
  write(root, '');
  return `${lines.join('\n')}\n`;
}
