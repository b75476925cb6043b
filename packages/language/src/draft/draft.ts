/**
 * A configuration that is being edited. Edits are collected, checked together and committed as one change. An invalid
 * edit throws, and the caller rolls back to the previous state with `snapshot` and `restore`.
 *
 * Side effects of an edit, such as deleting a resource's constraints or updating references after a rename, are always
 * reported in `remarks`.
 */
import {
  type AttributeSet,
  clusterOptions,
  type Configuration,
  type Operation,
  type Pair,
  presentOptionName,
  withPairsChanged,
} from '@systole/cib';
import { defined } from '@systole/kernel';
import type { ChangePlaces, GroupChange } from '../grammar/edits.ts';
import { refuseImpossibleDates } from '../grammar/rule-dates.ts';
import { completeIds, forEachId, Namer } from '../model/ids.ts';
import {
  defaultSetIds,
  fromConfiguration,
  idPattern,
  isOptions,
  type Item,
  type ItemKind,
  type ItemOf,
  keyOf,
  kindWords,
  membersOf,
  type OptionsKind,
  toConfiguration,
} from '../model/items.ts';
import { withDefault } from '../model/values.ts';
import { mapList } from '../model/walk.ts';
import { LanguageProblem, type Place } from '../text/problem.ts';
import { didYouMean } from '../text/suggest.ts';
import { checkItems } from './checks.ts';
import { changeGroup } from './group-members.ts';
import { ItemStore } from './item-store.ts';
import { redirect, removeOthers, removeWithContainer } from './removal.ts';
import { followRename } from './rename.ts';
import { resolveReferences } from './resolve.ts';
import { setOperation, setPair } from './set-value.ts';
import type { Snapshot } from './snapshot.ts';

/** Members are loaded before their containers, and both before anything that refers to them. */
const loadOrder: readonly ItemKind[] = ['node', 'template', 'primitive', 'group', 'bundle', 'clone'];

/** Kinds that are not in `order` come last. */
function sortedByKind(items: readonly Item[], order: readonly ItemKind[]): readonly Item[] {
  const rank = ({ kind }: Item): number => (order.includes(kind) ? order.indexOf(kind) : order.length);
  return items.toSorted((a, b) => rank(a) - rank(b));
}

const existsAs = ({ id, place }: Item, kind: ItemKind): LanguageProblem =>
  new LanguageProblem(`"${id}" already exists as a ${kindWords[kind]}`, { place, code: 'refused' });

export class Draft {
  readonly #base: Configuration;
  readonly #store: ItemStore;

  constructor(base: Configuration, store = new ItemStore(fromConfiguration(base))) {
    this.#base = base;
    this.#store = store;
  }

  /** Returns an independent copy. */
  copy(): Draft {
    return new Draft(this.#base, this.#store.copy());
  }

  get items(): readonly Item[] {
    return this.#store.items;
  }

  get nodeNames(): readonly string[] {
    return this.items.flatMap((item) => (item.kind === 'node' ? [item.id] : []));
  }

  get remarks(): readonly string[] {
    return this.#store.remarks;
  }

  /** Records a side effect of an edit, to be shown to the user. */
  remark(text: string): void {
    this.#store.remarks.push(text);
  }

  find(id: string): Item | undefined {
    return this.#store.find(id);
  }

  need(id: string, place?: Place): Item {
    return this.#store.need(id, place);
  }

  containerOf(id: string): Item | undefined {
    return this.#store.containerOf(id);
  }

  snapshot(): Snapshot {
    return this.#store.snapshot();
  }

  restore(snapshot: Snapshot): void {
    this.#store.restore(snapshot);
  }

  // --- defining ------------------------------------------------------------------------------------------------

  /** Adds the item that an interactively entered statement defines. */
  add(item: Item): void {
    refuseImpossibleDates(item);
    const before = this.#store.get(keyOf(item.kind, item.id));
    if (isOptions(item)) {
      this.#mergeOptions(item);
      if (item.id === defaultSetIds[item.kind] && item.value.rule === undefined) this.#replaceOtherValues(item);
    } else if (item.kind === 'node') this.#store.put(this.#asNode(item, before), before);
    else if (before !== undefined) {
      const what = kindWords[before.kind];
      throw new LanguageProblem(`the ${what} "${item.id}" already exists`, {
        place: item.place,
        hint: 'Choose another ID. To change the existing one, use set or edit.',
        code: 'refused',
      });
    } else this.#addNew(withTypedDefaults(item, this), true);
  }

  /** Replaces an item with a modified version. */
  update(item: Item): void {
    this.#store.put(item);
  }

  /** Adds or replaces the items from a file. They may refer to each other in any order. */
  load(items: readonly Item[], method: 'update' | 'replace' | 'push'): void {
    if (method === 'replace') this.erase();
    this.#refuseTwice(items);
    const setsSeen = new Set<string>();
    for (const item of sortedByKind(items, loadOrder)) {
      const key = keyOf(item.kind, item.id);
      const before = this.#store.get(key);
      if (isOptions(item)) {
        if (method === 'push' && !setsSeen.has(key)) this.#store.drop(key);
        setsSeen.add(key);
        this.#mergeOptions(item, item.hasId === true);
      } else if (item.kind === 'node') this.#store.put(this.#asNode(item, before), before);
      else if (before === undefined) this.#addNew(item, false);
      else if (before.kind === item.kind) this.#store.put(item, before);
      else throw existsAs(item, before.kind);
    }
    if (method === 'push') removeOthers(this.#store, new Set(items.map((item) => keyOf(item.kind, item.id))));
  }

  #refuseTwice(items: readonly Item[]): void {
    const seen = new Map<string, Item>();
    for (const item of items) {
      if (isOptions(item)) continue;
      const key = keyOf(item.kind, item.id);
      const other = seen.get(key);
      if (other !== undefined) {
        const where = other.place === undefined ? '' : ` on line ${other.place.line}`;
        throw new LanguageProblem(`"${item.id}" is already defined${where}`, { place: item.place });
      }
      seen.set(key, item);
    }
  }

  /** Adds a new item. A group or clone takes over the constraints of its members. */
  #addNew(item: Item, isTyped: boolean): void {
    for (const id of isTyped ? membersOf(item) : []) {
      const place = item.locate?.(id) ?? item.place;
      if (this.#store.get(id) === undefined) {
        throw new LanguageProblem(
          `${kindWords[item.kind]} ${item.id} refers to "${id}", which does not exist${didYouMean(id, this.#store.names)}`,
          { place, code: 'notFound' },
        );
      }
      const container = this.containerOf(id);
      if (container !== undefined) {
        throw new LanguageProblem(`"${id}" is already in the ${kindWords[container.kind]} ${container.id}`, {
          place,
          code: 'refused',
        });
      }
    }
    this.#store.put(item);
    if (item.kind === 'bundle') return;
    for (const id of membersOf(item)) redirect(this.#store, id, item.id);
  }

  /** Redefining a node replaces its attributes, but keeps its ID and type unless new ones are given. */
  #asNode(item: ItemOf<'node'>, before: Item | undefined): Item {
    if (before?.kind !== 'node') return item;
    const type = item.value.type ?? before.value.type;
    return {
      ...item,
      value: { ...item.value, id: item.hasId ? item.value.id : before.value.id, ...defined({ type }) },
    };
  }

  #mergeOptions(given: ItemOf<OptionsKind>, isExact = false): void {
    const item = this.#withLastValues(given.kind === 'options' ? this.#withPresentNames(given) : given);
    const found = this.#optionsTarget(item, isExact);
    if (found === undefined) {
      this.#store.put(item);
      return;
    }
    const { value } = found;
    if (item.value.rule !== undefined && (value.rule !== undefined || value.pairs.length > 0)) {
      throw new LanguageProblem(`${found.id} already exists; adding a rule would make all of its values conditional`, {
        place: item.place,
        hint: 'Give the new set its own name, for example: property night: rule … NAME=VALUE',
        code: 'refused',
      });
    }
    const pairs = mergePairs(value.pairs, item.value.pairs);
    const comments = item.value.comments ?? value.comments;
    const merged: AttributeSet = { ...value, ...defined({ rule: item.value.rule }), pairs, ...defined({ comments }) };
    this.#store.put({ ...found, value: merged, place: item.place });
  }

  /**
   * An option that the user enters must take effect, so its value also replaces those in other sets and under its
   * deprecated names.
   */
  #replaceOtherValues({ kind, value: { pairs } }: ItemOf<OptionsKind>): void {
    const table = kind === 'options' ? clusterOptions : undefined;
    for (const { name, value } of pairs) {
      if (name === undefined || value === undefined) continue;
      for (const other of this.items) {
        if (!isOptions(other) || other.kind !== kind) continue;
        const [set = other.value] = withPairsChanged([other.value], { name, value, table });
        if (set !== other.value) this.#store.put({ ...other, value: set });
      }
    }
  }

  /** Renames options whose spelling the cluster no longer accepts, such as `no_quorum_policy`. */
  #withPresentNames(item: ItemOf<OptionsKind>): ItemOf<OptionsKind> {
    const pairs = mapList(item.value.pairs, (pair) => {
      const name = pair.name === undefined ? undefined : presentOptionName(pair.name);
      if (name === undefined) return pair;
      this.remark(`the option ${pair.name} has been renamed to ${name}`);
      return { ...pair, name };
    });
    return { ...item, value: { ...item.value, pairs } };
  }

  /** Keeps only the last value of each name in the statement. */
  #withLastValues(item: ItemOf<OptionsKind>): ItemOf<OptionsKind> {
    const pairs = mergePairs([], item.value.pairs);
    if (pairs.length === item.value.pairs.length) return item;
    for (const { name, value } of pairs)
      if (name !== undefined && item.value.pairs.filter((pair) => pair.name === name).length > 1)
        this.remark(`${name} is set twice; using the last value: ${value ?? ''}`);
    return { ...item, value: { ...item.value, pairs } };
  }

  /**
   * Finds the set to merge options into: the one with the same ID, or else an unconditional one. A file that names a
   * set means exactly that set, whereas an interactive user means the one in effect.
   */
  #optionsTarget(item: ItemOf<OptionsKind>, isExact: boolean): ItemOf<OptionsKind> | undefined {
    const named = this.#store.get(item.id);
    if (named !== undefined) {
      if (named.kind === item.kind) return named;
      throw existsAs(item, named.kind);
    }
    if (isExact || item.id !== defaultSetIds[item.kind] || item.value.rule !== undefined) return undefined;
    return this.items.findLast(
      (each): each is ItemOf<OptionsKind> =>
        each.kind === item.kind && isOptions(each) && each.value.rule === undefined,
    );
  }

  // --- deleting ------------------------------------------------------------------------------------------------

  /**
   * Removes items and the references to them. The members of a group or clone are kept, and its constraints move to the
   * first member.
   */
  remove(ids: readonly string[], place?: Place): void {
    const targets = ids.map((id) => this.need(id, place));
    const leaving = new Set(ids);
    for (const item of targets) {
      if (item.kind !== 'template') continue;
      const user = this.items.find(
        (each) => each.kind === 'primitive' && each.value.template === item.id && !leaving.has(each.id),
      );
      if (user !== undefined) {
        throw new LanguageProblem(
          `the template ${item.id} is used by ${user.id}; delete ${user.id} first, or delete both together`,
          {
            place,
            code: 'refused',
          },
        );
      }
    }
    for (const item of sortedByKind(targets, ['constraint', 'tag', 'clone', 'bundle', 'group'])) {
      if (this.#store.get(keyOf(item.kind, item.id)) !== undefined) removeWithContainer(this.#store, item);
    }
  }

  /** Removes the node with this name, even if another item has the same ID. */
  removeNode(name: string): void {
    this.#store.drop(keyOf('node', name));
  }

  /** Removes everything except the nodes. */
  erase(): void {
    this.#store.keep((item) => item.kind === 'node');
  }

  // --- changing ------------------------------------------------------------------------------------------------

  /** Renames an item and updates all references to it. */
  rename(from: string, to: string, place?: Place): void {
    const item = this.need(from, place);
    if (item.kind === 'node' || item.kind === 'fencing') {
      throw new LanguageProblem(`a ${kindWords[item.kind]} cannot be renamed`, { place, code: 'refused' });
    }
    const taken = new Set<string>();
    for (const each of this.items) forEachId(each, (id) => taken.add(id));
    if (taken.has(to)) throw new LanguageProblem(`the id "${to}" is already in use`, { place, code: 'refused' });
    if (!idPattern.test(to)) throw new LanguageProblem(`"${to}" is not a valid id`, { place });
    const value = { ...item.value, id: to };
    const renamed = { ...item, id: to, value, place } as Item;
    this.#store.substitute(item, renamed);
    for (const other of this.items) {
      const changed = followRename(other, from, to);
      if (changed === undefined) continue;
      if (other.id !== to) this.#store.remarks.push(`${kindWords[other.kind]} ${other.id} now refers to ${to}`);
      if (changed.id === other.id) this.#store.put(changed);
      else this.#store.substitute(other, changed);
    }
  }

  /** Adds a primitive to a group, optionally before or after another member, or removes it. */
  changeGroup(group: string, change: GroupChange, places?: ChangePlaces): void {
    changeGroup(this.#store, group, change, places);
  }

  /** Adds an operation to a primitive or template. */
  addOperation(id: string, operation: Operation, place?: Place): void {
    const item = this.need(id, place);
    if (item.kind !== 'primitive' && item.kind !== 'template') {
      throw new LanguageProblem(`${id} is a ${kindWords[item.kind]}; only a primitive has operations`, { place });
    }
    const { operations } = item.value;
    const twin = operations.list.find(
      (each) => each.name === operation.name && each.interval === operation.interval && each.role === operation.role,
    );
    if (twin !== undefined) {
      throw new LanguageProblem(
        `${id} already has a ${operation.name} operation with interval ${operation.interval ?? '0'}`,
        {
          place,
          code: 'refused',
        },
      );
    }
    const value = { ...item.value, operations: { ...operations, list: [...operations.list, operation] } };
    this.#store.put({ ...item, value } as Item);
  }

  /** Sets one value by its path: `ID.NAME`, `ID.OPERATION.NAME` or `ID.OPERATION.INTERVAL.NAME`. */
  set(path: string, value: string, place?: Place): void {
    const { item, rest } = this.#splitPath(path, place);
    const [first = '', second = '', third = ''] = rest;
    if (rest.length === 1) this.update(setPair(item, first, value, place));
    else if (rest.length === 2) this.update(setOperation(item, first, undefined, second, value, place));
    else if (rest.length === 3) this.update(setOperation(item, first, second, third, value, place));
    else throw new LanguageProblem(`invalid path "${path}"; use ID.NAME or ID.OPERATION.[INTERVAL.]NAME`, { place });
  }

  /** Splits a path after its ID. IDs may contain dots, so the longest existing one wins. */
  #splitPath(path: string, place?: Place): { readonly item: Item; readonly rest: readonly string[] } {
    const parts = path.split('.');
    if (parts.length < 2) throw new LanguageProblem(`invalid path "${path}"; use ID.NAME`, { place });
    for (let count = parts.length - 1; count > 1; count -= 1) {
      const item = this.find(parts.slice(0, count).join('.'));
      if (item !== undefined) return { item, rest: parts.slice(count) };
    }
    return { item: this.need(parts[0] ?? '', place), rest: parts.slice(1) };
  }

  // --- finishing -----------------------------------------------------------------------------------------------

  /**
   * Returns the draft as a configuration, with all IDs assigned and all references resolved.
   *
   * @throws LanguageProblems listing every problem that the edits introduced.
   */
  finish(): Configuration {
    const used = new Set<string>();
    for (const item of this.items) forEachId(item, (id) => used.add(id));
    const namer = new Namer(used);
    const complete = this.items.map((item) => (this.#store.isFresh(item) ? completeIds(item, namer) : item));
    checkItems(complete, fromConfiguration(this.#base));
    return toConfiguration(resolveReferences(complete), this.#base);
  }
}

/** Merges pairs. A later pair replaces an earlier one of the same name and keeps its position. */
function mergePairs(before: readonly Pair[], added: readonly Pair[]): readonly Pair[] {
  const result = [...before];
  for (const pair of added) {
    const index = result.findIndex((each) => each.name === pair.name && pair.name !== undefined);
    const previous = result[index];
    if (previous === undefined) result.push(pair);
    else result[index] = { ...defined({ id: previous.id }), ...pair };
  }
  return result;
}

/** The default monitor interval, the same as in crmsh. */
const MONITOR_INTERVAL_S = 20;

/**
 * Gives each monitor without an interval a default one, because it would otherwise never recur. The monitors of a
 * resource must have different intervals.
 */
function withIntervals(item: ItemOf<'primitive' | 'template'>, draft: Draft): Item {
  const { operations } = item.value;
  const taken = new Set(operations.list.map(({ interval }) => interval));
  const list = operations.list.map((operation) => {
    const { name, interval, idRef, role } = operation;
    if (name !== 'monitor' || interval !== undefined || idRef !== undefined) return operation;
    let seconds = MONITOR_INTERVAL_S;
    while (taken.has(`${seconds}s`)) seconds += 1;
    taken.add(`${seconds}s`);
    const which = role === undefined ? 'monitor' : `monitor for role ${role}`;
    draft.remark(`${item.id}: no interval was given, so the ${which} runs every ${seconds}s`);
    return { ...operation, interval: `${seconds}s` };
  });
  return { ...item, value: { ...item.value, operations: { ...operations, list } } } as Item;
}

/**
 * Applies the defaults for interactive input. A clone of a primitive gets `interleave=true`, which is almost always
 * wanted.
 */
function withTypedDefaults(item: Item, draft: Draft): Item {
  if (item.kind === 'primitive' || item.kind === 'template') return withIntervals(item, draft);
  if (item.kind !== 'clone' || draft.find(item.value.member)?.kind !== 'primitive') return item;
  return { ...item, value: { ...item.value, meta: withDefault(item.value.meta, 'interleave', 'true') } };
}
