/**
 * Reads YAML in which every scalar is the text that was written, so that `no`, `03:00` and `1.10` keep their spelling. It also
 * finds the place of a value, for errors.
 */
import { isSecretName, maskValue } from '@systole/cib';
import { LanguageProblem, LanguageProblems } from '@systole/language/text/problem';
import {
  type Document,
  isAlias,
  isMap,
  isNode,
  isScalar,
  isSeq,
  LineCounter,
  parseDocument,
  visit,
  type YAMLError,
} from 'yaml';

export type Path = readonly (string | number)[];

type Span = readonly [start: number, end: number, ...unknown[]];

/** The library's message, unless it speaks of its own internals. */
function causeOf({ code, message }: YAMLError, found: string): string {
  if (code === 'DUPLICATE_KEY') return `duplicate key "${found.split(':')[0]}"`;
  if (code === 'TAB_AS_INDENT') return 'YAML does not allow tabs for indentation; use spaces';
  if (code === 'MULTIPLE_DOCS') return 'the file has several YAML documents; a stack is one';
  if (code === 'BLOCK_AS_IMPLICIT_KEY') return 'unexpected ": "; check the indentation, or put the value in quotes';
  if (code === 'TAG_RESOLVE_FAILED') return 'a value that begins with "!" must be in quotes';
  return `invalid YAML: ${message.charAt(0).toLowerCase()}${message.slice(1)}`;
}

/** Errors end up in the logs of pipelines. The rest of the line is hidden, because it may not even be valid YAML. */
function withoutSecrets(line: string): string {
  const key = [...line.matchAll(/([\w-]+)["']?:\s/g)].find(([, name = '']) => isSecretName(name));
  const kept = key === undefined ? line : `${line.slice(0, key.index + key[0].length)}******`;
  return maskValue('', kept);
}

export class YamlSource {
  /** Maps, lists and strings. An empty value is null. */
  readonly value: unknown;
  readonly #name: string;
  readonly #text: string;
  readonly #lines = new LineCounter();
  readonly #document: Document;

  /** @throws LanguageProblems if the text is not valid YAML. */
  constructor(text: string, name: string) {
    [this.#name, this.#text] = [name, text];
    const options = { schema: 'failsafe', merge: true, prettyErrors: false, lineCounter: this.#lines } as const;
    const document = (this.#document = parseDocument(text, options));
    const errors = [...document.errors, ...document.warnings];
    // After a syntax error, the others are mostly its consequences.
    const reported = errors.every(({ code }) => code === 'DUPLICATE_KEY') ? errors : errors.slice(0, 1);
    const problems = reported.map((error) => this.#at(error.pos, causeOf(error, text.slice(error.pos[0]))));
    visit(document, {
      Alias: (_, node) => {
        if (errors.length === 0 && node.resolve(document) === undefined)
          problems.push(this.#at(node.range, 'unknown alias; a value that begins with "*" must be in quotes'));
      },
      Scalar: (key, node) => {
        if (key !== 'key' && node.type === 'PLAIN' && /^(?:~|null|)$/.test(node.source ?? '')) node.value = null;
      },
      Pair: (_, { key }) => {
        if (errors.length === 0 && isNode(key) && !isScalar(key))
          problems.push(this.#at(key.range, 'expected a name; a value that begins with "{" or "[" must be in quotes'));
      },
    });
    if (problems.length > 0) throw new LanguageProblems(problems);
    try {
      this.value = document.toJS();
    } catch (error) {
      throw new LanguageProblem(`${name}: invalid YAML: ${(error as Error).message}`);
    }
  }

  /** Points to the key or the list item at the end of the path, or to as much of the path as the text has. */
  problem(path: Path, message: string, hint?: string): LanguageProblem {
    let node: unknown = this.#document.contents;
    let marked = node;
    for (const step of path) {
      if (isAlias(node)) node = node.resolve(this.#document);
      const pair = isMap(node) ? node.items.find(({ key }) => isScalar(key) && key.value === step) : undefined;
      node = isSeq(node) ? node.items[Number(step)] : pair?.value;
      marked = pair?.key ?? node ?? marked;
    }
    return this.#at(isNode(marked) ? marked.range : undefined, message, hint);
  }

  #at(span: Span | null | undefined, message: string, hint?: string): LanguageProblem {
    const [start, end] = span ?? [0, 0];
    const { line, col: column } = this.#lines.linePos(start);
    const text = this.#text.split('\n')[line - 1] ?? '';
    const length = Math.min(end - start, text.length - column + 1);
    return new LanguageProblem(message, {
      hint,
      place: { source: this.#name, line, column, length, text: withoutSecrets(text) },
    });
  }
}
