/**
 * Executes the statements of the `configure` level on a draft. A statement that fails leaves the draft unchanged. All
 * access to files and programs goes through `SessionHost`.
 */
import { type Configuration, importCib } from '@systole/cib';
import { Draft } from './draft/draft.ts';
import type { Edit } from './grammar/edits.ts';
import { edits, statements as grammar } from './grammar/grammar.ts';
import { fromConfiguration, type Item, toConfiguration } from './model/items.ts';
import { definitionWords, parseDefinition, parseEdit } from './grammar/parse.ts';
import { commentLines, printItems } from './print/print.ts';
import { LanguageProblem, LanguageProblems, type Place } from './text/problem.ts';
import { changedItems, selectItems } from './draft/select.ts';
import { didYouMean } from './text/suggest.ts';
import { placeOf, readText, type Statement } from './text/words.ts';
import { ignoredText, overridesIn, withAgentState } from './draft/agent-state.ts';
import { keptText, withoutOverriddenDefault, withProtections } from './draft/protections.ts';
import { needPrune, omittedServices } from './draft/prune.ts';
import { refuseLostStorage } from './draft/storage-ties.ts';

export interface SessionHost {
  /** Reads a file, or standard input for `-`. @throws LanguageProblem if it cannot be read. */
  readFile(path: string): string;
  /**
   * Pipes `text` through a shell command and returns its output. Absent if programs cannot be run. @throws
   * LanguageProblem if it fails.
   */
  runFilter?(program: string, text: string): string;
  /** The configuration is a file that no cluster runs, so a `load` can remove no service. */
  readonly isOffline?: boolean;
}

const allWords: readonly string[] = [...grammar.keys()];

const isAlias = (word: string): boolean => grammar.get(word)?.isAlias === true;

/** Returns the keyword that `text` matches exactly or abbreviates unambiguously. */
export function completeWord(text: string, words: readonly string[] = allWords): string | undefined {
  const wanted = text.toLowerCase();
  if (words.includes(wanted)) return wanted;
  const starting = words.filter((word) => word.startsWith(wanted) && !isAlias(word));
  return starting.length === 1 ? starting[0] : undefined;
}

export class Session {
  readonly #host: SessionHost;
  #base: Configuration;
  #draft: Draft;

  constructor(base: Configuration, host: SessionHost) {
    this.#host = host;
    this.#base = base;
    this.#draft = new Draft(base);
  }

  get draft(): Draft {
    return this.#draft;
  }

  get baseItems(): readonly Item[] {
    return fromConfiguration(this.#base);
  }

  get isChanged(): boolean {
    const { items } = this.#draft;
    const before = this.baseItems;
    return items.length !== before.length || changedItems(items, before).length > 0;
  }

  /** Returns an independent copy, so that the caller can return to this session. */
  copy(): Session {
    const other = new Session(this.#base, this.#host);
    other.#draft = this.#draft.copy();
    return other;
  }

  /** Runs every statement of a script. */
  run(text: string, name: string): void {
    for (const statement of readText(text, name).statements) this.execute(statement);
  }

  /** Runs one statement. If it throws, the draft is unchanged. */
  execute(given: Statement): void {
    const statement = withoutPrefix(given);
    const snapshot = this.#draft.snapshot();
    try {
      this.#dispatch(statement);
    } catch (error) {
      this.#draft.restore(snapshot);
      throw error;
    }
  }

  #dispatch(given: Statement): void {
    const statement = expandWord(given, allWords);
    const [first] = statement.words;
    if (first === undefined) return;
    if (edits.has(first.text)) return this.#apply(parseEdit(statement), placeOf(statement.source, first));
    for (const item of parseDefinition(statement, { mode: 'typed', nodes: () => this.#draft.nodeNames }))
      this.#draft.add(item);
  }

  #apply(edit: Edit, place: Place): void {
    const draft = this.#draft;
    switch (edit.type) {
      case 'delete':
        return draft.remove(
          edit.ids.map((id) => draft.need(id.text, id.place).id),
          place,
        );
      case 'rename':
        return draft.rename(edit.from, edit.to, place);
      case 'modgroup':
        return draft.changeGroup(edit.group, edit.change, edit.places);
      case 'set':
        return draft.set(edit.path.text, edit.value, edit.path.place);
      case 'monitor':
        return draft.addOperation(edit.resource.text, edit.operation, edit.resource.place);
      case 'load':
        return this.#load(edit);
      case 'filter':
        return this.#filter(edit);
      case 'erase':
        return draft.erase();
      case 'eraseNodes':
        return draft.remove(draft.nodeNames);
      case 'refresh':
        return this.refresh();
      case 'commit':
        return this.settle(draft.finish());
    }
  }

  /** Discards all edits. */
  refresh(): void {
    this.#draft = new Draft(this.#base);
  }

  /** Continues from `configuration`, which has just been committed. */
  settle(configuration: Configuration): void {
    const { remarks } = this.#draft;
    this.#base = configuration;
    this.#draft = new Draft(configuration);
    for (const remark of remarks) this.#draft.remark(remark);
  }

  #load({ isXml, method, path, mayPrune }: Extract<Edit, { type: 'load' }>): void {
    const text = this.#readFile(path.text, path.place);
    const live = this.#draft.items;
    const { file, kept } = this.load(text, path.text, method, isXml || /^\s*(?:<\?xml|<cib|<configuration)/.test(text));
    const loaded = new Set(this.#draft.items);
    const { items, ignored } = withAgentState(live, [...loaded], overridesIn(file, method === 'update'));
    for (const item of items) if (!loaded.has(item)) this.#draft.update(item);
    const left = new Set(items.map(({ id }) => id));
    this.#draft.remove([...loaded].filter(({ id }) => !left.has(id)).map(({ id }) => id));
    const omitted = omittedServices(toConfiguration(live, this.#base), toConfiguration(this.#draft.items, this.#base));
    needPrune(
      omitted,
      mayPrune || this.#host.isOffline === true,
      'To add the statements of the file and remove nothing, use "load update"',
    );
    for (const what of ignored) this.#draft.remark(ignoredText(what));
    if (kept.length > 0) this.#draft.remark(keptText(kept));
  }

  #readFile(path: string, place: Place): string {
    try {
      return this.#host.readFile(path);
    } catch (error) {
      if (error instanceof LanguageProblem && error.place === undefined) {
        throw new LanguageProblem(error.message, { place, code: error.code, hint: error.hint });
      }
      throw error;
    }
  }

  /** Merges the definitions of a text into the draft. Returns them, and the protections that were kept although it omits them. */
  load(
    text: string,
    name: string,
    method: 'replace' | 'update' | 'push',
    isXml = false,
  ): { readonly file: readonly Item[]; readonly kept: readonly string[] } {
    const items = isXml
      ? itemsOfXml(text, name, (note) => this.#draft.remark(note))
      : itemsOfText(text, name, this.#draft.nodeNames);
    const before = this.#draft.items;
    this.#draft.load(items, method);
    const loaded = new Set(this.#draft.items);
    const { items: result, kept } = withProtections(before, withoutOverriddenDefault([...loaded], items));
    refuseLostStorage(before, result, name);
    for (const item of result) if (!loaded.has(item)) this.#draft.update(item);
    return { file: items, kept };
  }

  /** Pipes the selected items through a program as text, and loads the result. */
  #filter({ program, selectors }: Extract<Edit, { type: 'filter' }>): void {
    const items = selectItems(this.#draft, selectors, this.baseItems);
    if (this.#host.runFilter === undefined)
      throw new LanguageProblem('programs cannot be run here', { place: program.place });
    this.edit(
      items,
      this.#host.runFilter(program.text, printItems(items, this.#draft.items)),
      'the output of the filter',
    );
  }

  /** Replaces items with the definitions in a text. Items that are missing from the text are deleted. */
  edit(items: readonly Item[], text: string, name: string): void {
    const loaded = itemsOfText(text, name, this.#draft.nodeNames);
    const kept = new Set(loaded.map((item) => `${item.kind} ${item.id}`));
    const gone = items.filter((item) => !kept.has(`${item.kind} ${item.id}`));
    if (gone.length > 0) this.#draft.remove(gone.map((item) => item.id));
    this.#draft.load(loaded, 'update');
  }
}

/** Matches a crmsh prompt and captures its level: `crm(live/n1)configure#`. */
const crmPrompt = /^crm\([^)]*\)([\w/]*)[#>]$/;

/** Maximum number of words in a system shell's prompt: `[root@n1 ~]#`, `n1:~ #`, `tux >`. */
const PROMPT_WORDS = 3;

/**
 * Strips the prompt or program name from a line copied from a guide. `level` is the level shown in a crmsh prompt. A
 * bare prompt, or a line that only starts the shell, becomes an empty statement.
 */
export function withoutPrompt(statement: Statement): { readonly statement: Statement; readonly level?: string } {
  const { words } = statement;
  const level = crmPrompt.exec(words[0]?.text ?? '')?.[1];
  const rest = words.slice(level === undefined ? lengthOfCall(words) : 1);
  if (rest.length === words.length) return { statement };
  return { statement: { ...statement, words: rest }, ...(level === undefined || level === '' ? {} : { level }) };
}

/** Counts the words before the actual command in a line such as `root@n1:~# sudo crm configure show`. */
function lengthOfCall(words: Statement['words']): number {
  const program = words.findIndex(({ text }, index) => index <= PROMPT_WORDS + 1 && /^(?:crm|systole)$/.test(text));
  const prompt = words[program - 1]?.text === 'sudo' ? program - 1 : program;
  return prompt === 0 || (prompt > 0 && /[#$>]$/.test(words[prompt - 1]?.text ?? '')) ? program + 1 : 0;
}

function withoutPrefix(given: Statement): Statement {
  const { statement } = withoutPrompt(given);
  const { words } = statement;
  return words[0]?.text === 'configure' && words.length > 1 ? { ...statement, words: words.slice(1) } : statement;
}

function unknownWord(statement: Statement, words: readonly string[]): LanguageProblem {
  const [first] = statement.words;
  const text = first?.text ?? '';
  const starting = words.filter((word) => word.startsWith(text.toLowerCase()) && !isAlias(word));
  const place = first === undefined ? undefined : placeOf(statement.source, first);
  if (starting.length > 1) return new LanguageProblem(`"${text}" is ambiguous: ${starting.join(', ')}`, { place });
  return new LanguageProblem(`unknown command "${text}"${didYouMean(text, words)}`, { place });
}

/** Parses all definitions in a text. @throws LanguageProblems listing the errors. */
function itemsOfText(text: string, name: string, nodes: readonly string[]): readonly Item[] {
  const problems: LanguageProblem[] = [];
  const items: Item[] = [];
  const { statements } = readText(text, name);
  const own = statements.flatMap(({ words }) => (words[0]?.text === 'node' ? [nodeName(words)] : []));
  for (const given of statements) {
    try {
      const statement = withoutPrefix(given);
      if (statement.words.length === 0) continue;
      items.push(
        ...parseDefinition(expandWord(statement, definitionWords), {
          mode: 'loaded',
          nodes: () => [...new Set([...nodes, ...own])],
        }),
      );
    } catch (error) {
      if (!(error instanceof LanguageProblem)) throw error;
      problems.push(error);
    }
  }
  const [first] = problems;
  if (first !== undefined) throw problems.length === 1 ? first : new LanguageProblems(problems.slice(0, 20));
  return items;
}

/** Returns the name in a `node` statement. */
const nodeName = (words: Statement['words']): string =>
  (words.find(({ text }, index) => index > 0 && !text.endsWith(':') && !text.startsWith('$id='))?.text ?? '').replace(
    /:(?:member|remote)$/,
    '',
  );

function expandWord(statement: Statement, words: readonly string[]): Statement {
  const [first, ...rest] = statement.words;
  if (first === undefined) return statement;
  const word = completeWord(first.text, words);
  if (word === undefined) throw unknownWord(statement, words);
  return { ...statement, words: [{ ...first, text: word }, ...rest] };
}

function itemsOfXml(text: string, name: string, remark: (text: string) => void): readonly Item[] {
  const result = importCib(text);
  if (!result.ok) {
    const { message, line } = result.error;
    throw new LanguageProblem(`${name}${line === undefined ? '' : `:${line}`}: ${message}`);
  }
  for (const { line, element, message } of result.value.notes) remark(`${name}:${line}: ${element}: ${message}`);
  return fromConfiguration(result.value.cib.configuration);
}

/** Prints a whole configuration as text. */
export const printConfiguration = (configuration: Configuration): string => {
  return commentLines(configuration.comments ?? []) + printItems(fromConfiguration(configuration));
};
