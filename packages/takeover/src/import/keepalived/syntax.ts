/**
 * Parses keepalived's lines into a tree of directives. Each directive records whether the import has read it, so that
 * `unused.ts` can report all others and nothing is dropped silently.
 */
import { isIP } from 'node:net';
import { canonicalIp } from '@systole/kernel';
import { malformed, type Place, type Report } from '../report.ts';
import type { Line } from './preprocess.ts';

/** Far more than keepalived's grammar has; bounds the recursion over the tree. */
const nestingMax = 32;

export class Directive implements Place {
  readonly file: string;
  readonly line: number;
  readonly keyword: string;
  readonly args: readonly string[];
  readonly children: Directive[] = [];
  readonly report: Report;
  isUsed = false;

  constructor({ file, line }: Place, [keyword = '', ...args]: readonly string[], report: Report) {
    this.file = file;
    this.line = line;
    this.keyword = keyword;
    this.args = args;
    this.report = report;
  }

  get words(): readonly string[] {
    return [this.keyword, ...this.args];
  }

  /** The first argument. @throws if there is none. */
  get value(): string {
    const [value] = this.args;
    if (value === undefined) throw malformed(this, `${this.keyword} requires a value`);
    return value;
  }

  /** Returns the children with one of the keywords, or without keywords all children, and marks them as used. */
  all(...keywords: readonly string[]): readonly Directive[] {
    const found = this.children.filter(({ keyword }) => keywords.length === 0 || keywords.includes(keyword));
    for (const child of found) child.isUsed = true;
    return found;
  }

  /** The entries of list blocks such as `virtual_ipaddress`. */
  entries(...keywords: readonly string[]): readonly Directive[] {
    return this.all(...keywords).flatMap((block) => block.all());
  }

  /** If a setting is repeated, the last one applies. */
  get(...keywords: readonly string[]): Directive | undefined {
    const found = this.all(...keywords);
    const last = found.at(-1);
    for (const earlier of found.slice(0, -1)) {
      this.report.add('known', earlier, `${earlier.keyword} is overridden by line ${last?.line}`);
    }
    return last;
  }

  /** For the settings, such as notify scripts, of which keepalived uses the first. */
  first(keyword: string): Directive | undefined {
    const [first, ...later] = this.all(keyword);
    for (const one of later) one.ignore(`line ${first?.line} has already set it`);
    return first;
  }

  /** The last value that keepalived accepts. `read` returns undefined for an invalid one, which it ignores. */
  accepted<T>(keywords: readonly string[], read: (directive: Directive) => T | undefined): T | undefined {
    const valid = this.all(...keywords).flatMap((directive) => {
      const value = read(directive);
      return value === undefined ? [] : [{ directive, value }];
    });
    const last = valid.at(-1);
    for (const { directive } of valid.slice(0, -1))
      this.report.add('known', directive, `${directive.keyword} is overridden by line ${last?.directive.line}`);
    return last?.value;
  }

  /** Reports that keepalived ignores the directive, and that the import does the same. */
  ignore(reason: string): undefined {
    this.report.add('known', this, `${this.keyword} is ignored, as in keepalived: ${reason}`);
    return undefined;
  }

  /** A switch, which is on unless its argument turns it off. */
  flag(keyword: string): boolean | undefined {
    const found = this.get(keyword);
    return found === undefined ? undefined : !['off', 'false', 'no'].includes(found.args[0] ?? '');
  }

  /** A numeric setting. As in keepalived, a value outside the range is ignored. */
  number(keyword: string | readonly string[], min: number, max: number): number | undefined {
    return this.accepted([keyword].flat(), (found) => {
      const value = found.toNumber(found.value);
      if (value >= min && value <= max) return value;
      const text = `${found.keyword} ${value} is not between ${min} and ${max}, so it is ignored, as in keepalived`;
      this.report.add('different', found, text);
      return undefined;
    });
  }

  integer(keyword: string | readonly string[], min: number, max: number): number | undefined {
    const value = this.number(keyword, min, max);
    return value === undefined ? undefined : Math.trunc(value);
  }

  toNumber(text: string | undefined): number {
    if (text === undefined || !/^[+-]?(?:\d+\.?\d*|\.\d+)$/.test(text)) {
      throw malformed(
        this,
        `${this.keyword}: expected a number, but found ${text === undefined ? 'nothing' : `"${text}"`}`,
      );
    }
    return Number(text);
  }

  toAddress(text: string): string {
    if (isIP(text) === 0) throw malformed(this, `"${text}" is not an IP address`);
    return canonicalIp(text);
  }

  /** The word after an option such as `dev`. */
  after(option: string): string | undefined {
    const index = this.args.indexOf(option);
    if (index < 0) return undefined;
    const value = this.args[index + 1];
    if (value === undefined) throw malformed(this, `${option} requires a value`);
    return value;
  }
}

interface Token {
  readonly text: string;
  readonly isBrace: boolean;
}

function tokenize(line: Line): readonly Token[] {
  // A password is never needed, and a brace or quote in it must not turn the rest into a keyword for the report.
  const content = line.text.replace(/(?<=^|\{\s*)(auth_pass|password)\s+(?:"[^"]*"|\S+)/, '$1');
  const unquoted = content.replaceAll(/"(?:\\.|[^"\\])*"/g, '');
  if (unquoted.includes('"')) throw malformed(line, 'a double quote is not closed');
  if (/\{\{|\{%|<%|\$\{\w+:/.test(unquoted))
    throw malformed(line, 'this is a template; import the file that is generated from it');
  return [...content.matchAll(/[{}]|'[^']*'(?=\s|$)|(?:"(?:\\.|[^"\\])*"|\$\{\w+\}|[^\s"{}])+/g)].map(([text]) => ({
    text: /^'.*'$/.test(text) ? text.slice(1, -1) : text.replaceAll(/\\(["\\])|"/g, '$1'),
    isBrace: text === '{' || text === '}',
  }));
}

/** @returns a directive whose children are the top level of the file. */
export function parse(file: string, lines: readonly Line[], report: Report): Directive {
  const root = new Directive({ file, line: 1 }, [], report);
  const open: Directive[] = [];
  for (const line of lines) {
    let words: string[] = [];
    const endDirective = (): void => {
      if (words.length > 0) (open.at(-1) ?? root).children.push(new Directive(line, words, report));
      words = [];
    };
    for (const { text, isBrace } of tokenize(line)) {
      if (!isBrace) {
        words.push(text);
        continue;
      }
      endDirective();
      if (text === '}') {
        if (open.pop() === undefined) throw malformed(line, '"}" has no matching "{"');
        continue;
      }
      const block = (open.at(-1) ?? root).children.at(-1);
      if (block === undefined || block.children.length > 0) throw malformed(line, '"{" does not follow a keyword');
      if (open.push(block) > nestingMax) throw malformed(line, 'blocks are nested too deeply');
    }
    endDirective();
  }
  const unclosed = open.at(-1);
  if (unclosed !== undefined)
    throw malformed(unclosed, `the block ${unclosed.keyword} is not closed; add the missing "}"`);
  return root;
}
