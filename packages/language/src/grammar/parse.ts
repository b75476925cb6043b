/** Parses a statement with the grammar, into the items that it defines or the edit that it requests. */
import type { Edit } from './edits.ts';
import { definitions, edits, type Productions } from './grammar.ts';
import { Input, matchAll, type ParseOptions } from './syntax.ts';
import type { Item } from '../model/items.ts';
import type { Place } from '../text/problem.ts';
import { placeOf, type Statement } from '../text/words.ts';

export const definitionWords: readonly string[] = [...definitions.keys()];

/** The keywords of statements that edit the draft instead of defining an item. */
export const editingWords: readonly string[] = [...edits.keys()];

function parse<T>(productions: Productions<T>, what: string, statement: Statement, options: ParseOptions): T {
  const keyword = statement.words[0]?.text.toLowerCase() ?? '';
  const { syntax, example } = productions.get(keyword) ?? {};
  const input = new Input(statement, options, example === undefined ? undefined : `${keyword} ${example}`);
  return syntax === undefined ? input.reject(`"${keyword}" is not ${what}`, 0) : matchAll(syntax, input);
}

/** @throws LanguageProblem */
export const parseEdit = (statement: Statement): Edit =>
  parse(edits, 'an editing statement', statement, { mode: 'typed', nodes: () => [] });

/** @throws LanguageProblem */
export function parseDefinition(statement: Statement, options: ParseOptions): readonly Item[] {
  const parsed = parse(definitions, 'a definition statement', statement, options);
  const items = 'kind' in parsed ? [parsed] : parsed;
  const { words, source, comments } = statement;
  const place = words[1] && placeOf(source, words[1]);
  const locate = (name: string): Place | undefined => findName(statement, name);
  // The outermost item comes last. The comments in a script describe the script, so only loaded ones are kept.
  const commented = options.mode === 'loaded' && comments.length > 0 ? items.at(-1) : undefined;
  return items.map((item) =>
    Object.assign(item === commented ? withComments(item, comments) : item, { place, locate }),
  );
}

function withComments(item: Item, comments: readonly string[]): Item {
  if (item.kind !== 'fencing') return { ...item, value: { ...item.value, comments } } as Item;
  return { ...item, value: item.value.map((level, index) => (index === 0 ? { ...level, comments } : level)) };
}

function findName({ words, source }: Statement, name: string): Place | undefined {
  const word = words.slice(1).find(({ text }) => text === name || text.split(/[:=,@()[\]{}]/).includes(name));
  return word && placeOf(source, word);
}
