/** Expands what keepalived handles before parsing: comments, `include`, `@host`, `$NAME` and `~SEQ`. */
import { dirname, isAbsolute, join } from 'node:path';
import { malformed, type Place, type Report } from '../report.ts';

/** Access to one node's files. */
export interface Files {
  /** @throws if the file cannot be read. */
  read(path: string): string;
  /** The files that match a shell pattern, sorted. */
  glob(pattern: string): readonly string[];
}

export interface Line extends Place {
  readonly text: string;
}

/** Limits that stop an include cycle, a recursive parameter or a runaway `~SEQ`. */
const depthMax = 32;
const linesMax = 200_000;
const lineLengthMax = 65_536;

/** Removes a comment, which starts with `#` or `!` anywhere outside double quotes. */
const withoutComment = (text: string): string => (/^(?:"(?:\\.|[^"\\])*"?|[^"#!])*/.exec(text)?.[0] ?? '').trim();

/** @param host The name that `@` conditions are compared with. */
export function preprocess(path: string, host: string, files: Files, report: Report): readonly Line[] {
  const lines: Line[] = [];
  const parameters = new Map([['_INSTANCE', host]]);
  let expanded = 0;

  function readFile(file: string, depth: number): void {
    const texts = files
      .read(file)
      .replace(/^\uFEFF/, '')
      .split(/\r\n?|\n/);
    for (let index = 0; index < texts.length; index += 1) {
      const place = { file, line: index + 1 };
      let text = withoutComment(texts[index] ?? '');
      if (/[^\P{Cc}\t]/u.test(text))
        throw malformed(place, 'control character; this is not a keepalived configuration file');
      if (/^(?:@\S+\s+)?\$\w+=/.test(text)) {
        while (text.endsWith('\\')) {
          index += 1;
          text = `${text.slice(0, -1)}\n${withoutComment(texts[index] ?? '')}`;
        }
      }
      expand(text, place, depth);
    }
  }

  function expand(text: string, place: Place, depth: number): void {
    if (text === '') return;
    expanded += 1;
    if (depth > depthMax) throw malformed(place, 'an include or parameter refers to itself');
    if (expanded > linesMax || text.length > lineLengthMax)
      throw malformed(place, 'the configuration is too large after expansion');

    const condition = /^@(\^?)(\S+)\s*([^]*)$/.exec(text);
    if (condition !== null) {
      const [, negation, name, rest = ''] = condition;
      if ((name === host || name === host.split('.')[0]) === (negation === '')) expand(rest, place, depth + 1);
      else if (negation === '') otherHosts.set(name ?? '', otherHosts.get(name ?? '') ?? place);
      return;
    }
    const definition = /^\$([A-Za-z_]\w*)=([^]*)$/.exec(text);
    if (definition !== null) {
      parameters.set(definition[1] ?? '', (definition[2] ?? '').trim());
      return;
    }
    const loop = /^~(SEQx?|LST)\(([^)]*)\)\s*(.*)$/.exec(text);
    if (loop !== null) {
      const [, kind = '', list = '', rest = ''] = loop;
      for (const values of iterations(kind, substitute(list, place), place)) {
        for (const [name, value] of values) parameters.set(name, value);
        expand(rest, place, depth + 1);
      }
      return;
    }
    const substituted = substitute(text, place);
    if (substituted !== text) {
      for (const part of substituted.split('\n')) expand(part.trim(), place, depth + 1);
      return;
    }
    const include = /^include([rmwba]?)\s+"?([^"]+)"?$/.exec(text);
    if (include === null) lines.push({ ...place, text });
    else includeFiles(include[2] ?? '', place, depth);
  }

  function substitute(text: string, place: Place): string {
    return text.replaceAll(/\$\{(\w+)\}|\$(\w+)(?=\s|$)/g, (whole, braced?: string, bare?: string) => {
      const name = braced ?? bare ?? '';
      return name === '_PWD' ? dirname(place.file) : (parameters.get(name) ?? whole);
    });
  }

  function includeFiles(pattern: string, place: Place, depth: number): void {
    const matches = files.glob(isAbsolute(pattern) ? pattern : join(dirname(place.file), pattern));
    if (matches.length === 0) {
      report.add(
        'lost',
        place,
        `no file matches "include ${pattern}"; if the node has such files, copy them here and import again`,
      );
    }
    for (const file of matches) readFile(file, depth + 1);
  }

  const otherHosts = new Map<string, Place>();
  readFile(path, 0);
  for (const [name, place] of otherHosts) {
    report.add('known', place, `the lines marked @${name} apply only to the node of that name`);
  }
  return lines;
}

/** The parameter values for each pass of `~SEQ(NAME, [FIRST, [STEP,]] LAST)` or `~LST(NAME, VALUE, …)`. */
function iterations(kind: string, list: string, place: Place): readonly (readonly [string, string])[][] {
  const [head = '', ...items] = [...list.matchAll(/\{[^}]*\}|[^,\s][^,]*/g)].map(([item]) => item.trim());
  if (kind === 'LST') {
    const split = (item: string): string[] =>
      item
        .replaceAll(/[{}]/g, '')
        .split(',')
        .map((part) => part.trim());
    return items.map((item) => split(head).map((name, index) => [name, split(item)[index] ?? ''] as const));
  }
  const numbers = items.map(Number);
  const [first = 1, step = 1] = numbers.slice(0, -1);
  const count = Math.floor(((numbers.at(-1) ?? Number.NaN) - first) / step) + 1;
  if (numbers.length > 3 || !numbers.every(Number.isInteger) || !(count <= linesMax) || step === 0) {
    throw malformed(place, 'invalid ~SEQ; expected ~SEQ(NAME, FIRST, LAST) or ~SEQ(NAME, FIRST, STEP, LAST)');
  }
  return Array.from({ length: count }, (_, index) => [
    [head, (first + index * step).toString(kind === 'SEQx' ? 16 : 10)],
  ]);
}
