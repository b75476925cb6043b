/**
 * Prints items in a canonical form that parses back to the same items. Anything the language cannot express, such as
 * nested rules or agent expressions, is printed as an `xml` statement, so nothing is lost.
 */
import { emptyCib, exportConfiguration, INFINITY } from '@systole/cib';
import { isOptions, type Item, type ItemKind, membersOf, toConfiguration } from '../model/items.ts';
import { parseDefinition } from '../grammar/parse.ts';
import { statementLines } from './statements.ts';
import { LanguageProblem } from '../text/problem.ts';
import { forEachReference, mapRules, mapSets } from '../model/walk.ts';
import { readText } from '../text/words.ts';

/** The order in which kinds are printed: definitions come before references to them. */
const order: readonly ItemKind[] = [
  'node',
  'template',
  'primitive',
  'bundle',
  'group',
  'clone',
  'tag',
  'constraint',
  'fencing',
  'options',
  'resourceDefaults',
  'operationDefaults',
  'aclRole',
  'aclTarget',
  'aclGroup',
  'alert',
];

export interface PrintOptions {
  /**
   * Also print user-chosen IDs of nested elements, for a file that will be loaded again. By default, only referenced
   * IDs are printed.
   */
  readonly showsChosenIds?: boolean;
}

/** Prints `items`. `all` is the configuration that contains them, which determines which IDs are referenced. */
export function printItems(items: readonly Item[], all: readonly Item[] = items, options: PrintOptions = {}): string {
  const chosen = options.showsChosenIds === true ? items.flatMap(chosenIds) : [];
  const { ids, byId } = indexOf(all);
  const referenced = chosen.length === 0 ? ids : new Set([...ids, ...chosen]);
  const sorted = items.toSorted((a, b) => order.indexOf(a.kind) - order.indexOf(b.kind));
  const printed = sorted.map((item) => ({ item, text: printItem(item, referenced) }));
  // An `xml` statement includes the members of its item.
  const inXml = new Set(printed.flatMap(({ item, text }) => (text === undefined ? withInner(item, byId) : [])));
  return printed
    .filter(({ item }) => item.kind === 'node' || !inXml.has(item.id))
    .map(({ item, text }) => `${text ?? printXml(item, byId)}\n`)
    .join('');
}

interface Index {
  /** The IDs that an id-ref points to. */
  readonly ids: ReadonlySet<string>;
  readonly byId: ReadonlyMap<string, Item>;
}

/** A diff prints the items of one configuration one at a time, and must not search the whole of it for each. */
const indexes = new WeakMap<readonly Item[], Index>();

function indexOf(items: readonly Item[]): Index {
  const known = indexes.get(items);
  if (known !== undefined) return known;
  const ids = new Set<string>();
  for (const item of items) forEachReference(item, (name) => ids.add(name));
  const index = { ids, byId: new Map(items.map((item) => [item.id, item])) };
  indexes.set(items, index);
  return index;
}

/** Returns the nested IDs that appear to be user-chosen instead of generated. */
function chosenIds(item: Item): readonly string[] {
  const ids: (string | undefined)[] = [];
  if (!isOptions(item)) mapSets(item, (set) => (ids.push(set.id), set));
  mapRules(item, (rule) => (ids.push(rule.id), rule));
  if (item.kind === 'primitive' || item.kind === 'template') {
    for (const operation of item.value.operations.list) ids.push(operation.id);
  }
  if (item.kind === 'bundle')
    for (const mapping of [...item.value.ports, ...item.value.storage]) ids.push(mapping['id']);
  return ids.filter((id) => id !== undefined && !derived.test(id)) as readonly string[];
}

/**
 * Matches the IDs that this shell, crmsh and pcs generate. Only the suffix is checked, because a renamed resource keeps
 * IDs with its previous name as the prefix.
 */
const derived =
  /-(?:(?:instance|meta)_attributes|utilization|options|rule|(?:port|storage)-map(?:ping)?.*|[a-z_]+-(?:interval-)?\d+[a-z]*)(?:-\d+)?$/;

/** Returns the statement, or undefined if the language cannot express the item. */
function printItem(item: Item, referenced: ReadonlySet<string>): string | undefined {
  const lines = statementLines(item, referenced);
  if (lines === undefined) return undefined;
  const text = lines.join(' \\\n\t');
  return readsBack(text, item) ? commentLines(commentsOf(item)) + text : undefined;
}

/** Formats comments. An XML comment may have several lines, each of which needs its own `#`. */
export const commentLines = (comments: readonly string[]): string =>
  comments
    .flatMap((comment) => comment.split(/\r?\n/))
    .map((line) => `# ${line.trim()}`.trimEnd() + '\n')
    .join('');

function commentsOf(item: Item): readonly string[] {
  if (item.kind === 'fencing') return item.value.flatMap((level) => level.comments ?? []);
  return item.value.comments ?? [];
}

/** The round-trip check: whether the text parses back to the item, ignoring nested IDs and comments. */
function readsBack(text: string, item: Item): boolean {
  try {
    const [statement] = readText(text).statements;
    if (statement === undefined) return false;
    const again = parseDefinition(statement, { mode: 'loaded', nodes: () => [] });
    return again.length === 1 && comparable(again[0]) === comparable(item);
  } catch (error) {
    if (error instanceof LanguageProblem) return false;
    throw error;
  }
}

/** Fencing levels are printed grouped by target, so their order is ignored in the comparison. */
function comparable(item: Item | undefined): string {
  if (item?.kind !== 'fencing') return meaning(item?.value, true);
  return item.value
    .map((level) => meaning(level))
    .toSorted((a, b) => (a < b ? -1 : 1))
    .join('\n');
}

/** Serializes a value for comparison, omitting what the language does not print. */
function meaning(value: unknown, isOuter = false): string {
  if (Array.isArray(value)) return `[${value.map((element) => meaning(element)).join(',')}]`;
  if (typeof value !== 'object' || value === null) return JSON.stringify(value) ?? '';
  const fields: string[] = [];
  for (const [key, field] of Object.entries(normal(value)).toSorted(([a], [b]) => (a < b ? -1 : 1))) {
    if (field === undefined || key === 'comments' || (key === 'id' && !isOuter)) continue;
    if (isEmptyValue(key, field)) continue;
    fields.push(`${key}:${meaning(field)}`);
  }
  return `{${fields.join(',')}}`;
}

/** Normalizes equivalent forms: an order's score becomes its kind, and a rule's score of INFINITY is the default. */
function normal(value: object): object {
  const { kind, score, ...rest } = value as { readonly kind?: unknown; readonly score?: unknown };
  if (kind === 'order' && typeof score === 'number')
    return { kind, orderKind: score === 0 ? 'Optional' : 'Mandatory', ...rest };
  if ('expressions' in rest && typeof score === 'number' && score >= INFINITY) return rest;
  return value;
}

const defaultValues = new Map<string, readonly unknown[]>([
  ['booleanOp', ['and']],
  ['sequential', [true]],
  ['requireAll', [true]],
  ['interval', ['0', '0s']],
  ['type', ['member']],
  ['discovery', ['always']],
  ['valueSource', ['literal']],
]);

/** Whether a field has its default value. */
const isEmptyValue = (key: string, value: unknown): boolean =>
  defaultValues.get(key)?.includes(value) ?? (Array.isArray(value) && value.length === 0);

function withInner(item: Item, byId: ReadonlyMap<string, Item>): readonly string[] {
  return membersOf(item).flatMap((id) => {
    const inner = byId.get(id);
    return inner === undefined ? [id] : [id, ...withInner(inner, byId)];
  });
}

/** Prints an item as an `xml` statement, without the enclosing section element. */
function printXml(item: Item, byId: ReadonlyMap<string, Item>): string {
  const inner = withInner(item, byId).flatMap((id) => byId.get(id) ?? []);
  const text = exportConfiguration(toConfiguration([...inner, item], emptyCib.configuration));
  const lines = text.split('\n').slice(1, -2);
  const depth =
    item.kind === 'resourceDefaults' || item.kind === 'operationDefaults' || item.kind === 'fencing' ? 2 : 4;
  const prefix = ' '.repeat(depth);
  const empty = /^ {2}<(?:crm_config|nodes|resources|constraints)\/>$/;
  const own = lines.filter((line) => line.startsWith(prefix) && !empty.test(line)).map((line) => line.slice(depth));
  return `xml ${own.join(' \\\n\t')}`;
}
