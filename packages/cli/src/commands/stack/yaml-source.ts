/**
 * Reads YAML in which every scalar is the text that was written, so that `no`, `03:00` and `1.10` keep their spelling. It also
 * finds the place of a value, for errors.
 */
import { isSecretSetting, maskValue } from '@systole/cib';
import { formatBytes } from '@systole/kernel';
import { LanguageProblem, LanguageProblems } from '@systole/language/text/problem';
import {
  type Document,
  isMap,
  isNode,
  isScalar,
  isSeq,
  Lexer,
  LineCounter,
  parseDocument,
  visit,
  type YAMLError,
} from 'yaml';
import { expandedSize, resolveAliases } from './yaml-aliases.ts';

/** A service has about 300 bytes and 20 values, which are its keys, scalars, lists and maps. */
export const yamlLimits = { bytes: 1024 * 1024, values: 100_000, expandedCharacters: 16 * 1024 * 1024 } as const;

/** Problems that are reported at once. A wrong file can have thousands. */
export const problemsMax = 100;

/** Characters of a line that an error quotes. */
const shownCharactersMax = 1000;

export type Path = readonly (string | number)[];

type Span = readonly [start: number, end: number, ...unknown[]];

/** The library's message, unless it speaks of its own internals. */
function causeOf({ code, message }: YAMLError): string {
  if (code === 'TAB_AS_INDENT') return 'YAML does not allow tabs for indentation; use spaces';
  if (code === 'MULTIPLE_DOCS') return 'the file has several YAML documents; a stack is one';
  if (code === 'BLOCK_AS_IMPLICIT_KEY') return 'unexpected ": "; check the indentation, or put the value in quotes';
  if (code === 'TAG_RESOLVE_FAILED') return 'a value that begins with "!" must be in quotes';
  return `invalid YAML: ${message.charAt(0).toLowerCase()}${message.slice(1)}`;
}

/** Errors end up in the logs of pipelines. The rest of the line is hidden, because it may not even be valid YAML. */
function withoutSecrets(line: string): string {
  const key = [...line.matchAll(/([\w.-]+)["']?:\s/g)].find(([, name = '']) => isSecretSetting(name));
  const kept = key === undefined ? line : `${line.slice(0, key.index + key[0].length)}******`;
  return maskValue('', kept);
}

/** Composing a document is slow, so its written values are counted first. A scalar or an empty value follows each of these tokens. */
function hasTooManyValues(text: string): boolean {
  let values = 0;
  for (const token of new Lexer().lex(text))
    if ([':', '-', ',', '[', '{', '?'].includes(token) && ++values > yamlLimits.values) return true;
  return false;
}

export class YamlSource {
  /** Maps, lists and strings. An empty value is null. */
  readonly value: unknown;
  readonly #name: string;
  readonly #text: readonly string[];
  readonly #lines = new LineCounter();
  readonly #document: Document;

  /** @throws LanguageProblems if the text is not valid YAML. */
  constructor(text: string, name: string) {
    const exceeds = (limit: string): LanguageProblem =>
      new LanguageProblem(`${name}: the file exceeds the limit of ${limit}`);
    if (Buffer.byteLength(text) > yamlLimits.bytes) throw exceeds(formatBytes(yamlLimits.bytes));
    if (hasTooManyValues(text)) throw exceeds(`${yamlLimits.values} values`);
    [this.#name, this.#text] = [name, text.split('\n')];
    // The library would compare each key with all the others.
    const options = { schema: 'failsafe', merge: true, prettyErrors: false, uniqueKeys: false } as const;
    const document = (this.#document = parseDocument(text, { ...options, lineCounter: this.#lines }));
    // After a syntax error, the others are mostly its consequences.
    const [syntaxError] = [...document.errors, ...document.warnings];
    if (syntaxError !== undefined) throw new LanguageProblems([this.#at(syntaxError.pos, causeOf(syntaxError))]);
    const problems: LanguageProblem[] = [];
    visit(document, {
      Map: (_, { items }) => {
        const seen = new Set<unknown>();
        for (const { key } of items) {
          if (!isScalar(key)) continue;
          if (seen.has(key.value)) problems.push(this.#at(key.range, `duplicate key "${String(key.value)}"`));
          seen.add(key.value);
        }
      },
      Scalar: (key, node) => {
        if (key !== 'key' && node.type === 'PLAIN' && /^(?:~|null|)$/.test(node.source ?? '')) node.value = null;
      },
      Pair: (_, { key }) => {
        if (isNode(key) && !isScalar(key))
          problems.push(this.#at(key.range, 'expected a name; a value that begins with "{" or "[" must be in quotes'));
      },
    });
    for (const { alias, isCircular } of resolveAliases(document)) {
      const unknown = 'unknown alias; a value that begins with "*" must be in quotes';
      problems.push(this.#at(alias.range, isCircular ? 'an alias cannot be inside its own anchor' : unknown));
    }
    if (problems.length > 0) throw new LanguageProblems(problems.slice(0, problemsMax));
    const { values, characters } = expandedSize(document.contents);
    if (values > yamlLimits.values) throw exceeds(`${yamlLimits.values} values, including those that aliases repeat`);
    if (characters > yamlLimits.expandedCharacters)
      throw exceeds(`${formatBytes(yamlLimits.expandedCharacters)}, including the text that aliases repeat`);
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
      const pair = isMap(node) ? node.items.find(({ key }) => isScalar(key) && key.value === step) : undefined;
      node = isSeq(node) ? node.items[Number(step)] : pair?.value;
      marked = pair?.key ?? node ?? marked;
    }
    return this.#at(isNode(marked) ? marked.range : undefined, message, hint);
  }

  #at(span: Span | null | undefined, message: string, hint?: string): LanguageProblem {
    const [start, end] = span ?? [0, 0];
    const { line, col: column } = this.#lines.linePos(start);
    const text = this.#text[line - 1] ?? '';
    const length = Math.min(end - start, text.length - column + 1);
    return new LanguageProblem(message, {
      hint,
      place: { source: this.#name, line, column, length, text: withoutSecrets(text.slice(0, shownCharactersMax)) },
    });
  }
}
