/**
 * A change to the CIB as data, which can be sent, reviewed, applied, undone, and retried on a newer CIB.
 *
 * Each edit records the value before and after it. Applying an edit checks the old value, so two operators who change
 * the same thing get a conflict that shows both values, while changes to different things merge. List elements are
 * addressed by id, never by index, because another change may have inserted an element before them.
 *
 * JSON Patch (RFC 6902) was rejected because it addresses list elements by index and cannot be undone without a copy.
 */
import { defined, fail, ok, type Result } from '@systole/kernel';
import type { Cib } from '../model/cib.ts';
import { afterConfigurationChange, afterStatusChange, type CibVersion } from '../model/version.ts';
import type { Edit, Json, Path } from './edit.ts';
import { maskAt } from './masked-edits.ts';
import { areTurnsValid } from './turn.ts';

export interface Change {
  /** The CIB version that the change was made against. */
  readonly base: CibVersion;
  /** The edits, in the order in which they are applied. */
  readonly edits: readonly Edit[];
}

/** An edit that cannot be applied, because the value at `path` is not the expected one. Secrets are masked. */
export interface Conflict {
  readonly path: string;
  readonly expected: Json | undefined;
  readonly found: Json | undefined;
}

/** The change from `before` to `after`, ignoring the version and header. Subtrees shared by reference are skipped. */
export function diff(before: Cib, after: Cib): Change {
  const edits: Edit[] = [];
  for (const section of ['configuration', 'status'] as const) {
    compare([section], toJson(before[section]), toJson(after[section]), edits);
  }
  return { base: before.version, edits };
}

/** The change that undoes `change`. `base` is the version that resulted from applying `change`. */
export function invertChange(change: Change, base: CibVersion): Change {
  return { base, edits: change.edits.toReversed().map(invertEdit) };
}

/**
 * Applies all edits atomically. Versions are not compared: an edit applies if its expected value is still present. The
 * epoch is incremented if the configuration or a record of current copies changed, and the update count otherwise.
 */
export function applyChange(cib: Cib, change: Change): Result<Cib, readonly Conflict[]> {
  if (change.edits.length === 0) return ok(cib);
  const conflicts: Conflict[] = [];
  let document: Json = toJson(cib);
  for (const edit of change.edits) {
    const applied = applyEdit(document, edit, 0);
    if (applied.ok) document = applied.value;
    else {
      const { path, expected, found } = applied.error;
      conflicts.push({
        path,
        expected: maskAt(document, edit.path, expected),
        found: maskAt(document, edit.path, found),
      });
    }
  }
  if (conflicts.length > 0) return fail(conflicts);
  if (
    change.edits.some(({ path }) => path[0] !== 'configuration') &&
    !areTurnsValid({ ...(document as unknown as Cib).status })
  )
    return fail([{ path: 'status.concurrent', expected: undefined, found: undefined }]);
  const version = (raisesEpoch(change) ? afterConfigurationChange : afterStatusChange)(cib.version);
  return ok({ ...(document as unknown as Cib), version });
}

export const touchesConfiguration = (change: Change): boolean =>
  change.edits.some((edit) => edit.path[0] === 'configuration');

export const touchesCopies = ({ edits }: Change): boolean =>
  edits.some(({ path }) => path[0] === 'status' && path[1] === 'copies');

/**
 * Of two CIBs with the same rank, the higher epoch wins. A node without quorum keeps counting updates, so those would not protect an
 * acknowledged record of current copies.
 */
const raisesEpoch = (change: Change): boolean => touchesConfiguration(change) || touchesCopies(change);

/** Formats a path for messages: `configuration.resources[web].meta`. */
export const formatPath = (path: Path): string =>
  path
    .map((part) => (typeof part === 'string' ? part : `[${part.id}]`))
    .join('.')
    .replaceAll('.[', '[');

// The model is plain JSON; its interfaces only lack the index signature that the type checker needs.
const toJson = (value: unknown): Json => value as Json;

function invertEdit(edit: Edit): Edit {
  switch (edit.type) {
    case 'set':
      return { type: 'set', path: edit.path, ...defined({ before: edit.after, after: edit.before }) };
    case 'insert':
      return { ...edit, type: 'remove' };
    case 'remove':
      return { ...edit, type: 'insert' };
  }
}

function compare(path: Path, before: Json | undefined, after: Json | undefined, edits: Edit[]): void {
  if (before === after) return;
  const ids = bothIds(before, after);
  if (ids !== undefined) {
    compareLists(path, ids, edits);
  } else if (isRecord(before) && isRecord(after) && !isWhole(path)) {
    const names = [...new Set([...Object.keys(before), ...Object.keys(after)])];
    for (const name of names) compare([...path, name], before[name], after[name], edits);
  } else if (!isEqual(before, after)) {
    edits.push({ type: 'set', path, ...defined({ before, after }) });
  }
}

/**
 * An agent's class, provider and type are compared as one value. Otherwise two concurrent changes of the agent could
 * merge into one that neither operator chose. So is a procedure, so that only the run that has the turn can update it, a
 * record of current copies, and an outcome, which the history then has in full.
 */
const isWhole = (path: Path): boolean =>
  path[0] === 'configuration'
    ? path.at(-1) === 'agent'
    : isProcedurePath(path) || (path.length === 3 && (path[1] === 'copies' || path[1] === 'outcomes'));

const isProcedurePath = (path: Path): boolean =>
  (path.length === 2 && path[1] === 'procedure') || (path.length === 3 && path[1] === 'concurrent');

interface ListsById {
  readonly before: ReadonlyMap<string, Json>;
  readonly after: ReadonlyMap<string, Json>;
}

/**
 * Indexes both lists by id. Returns undefined unless all elements have unique ids and the common ones are in the same
 * order.
 */
function bothIds(before: Json | undefined, after: Json | undefined): ListsById | undefined {
  if (!Array.isArray(before) || !Array.isArray(after)) return undefined;
  const [left, right] = [byId(before as readonly Json[]), byId(after as readonly Json[])];
  if (left === undefined || right === undefined) return undefined;
  const kept = [...left.keys()].filter((id) => right.has(id));
  const keptAfter = [...right.keys()].filter((id) => left.has(id));
  return kept.every((id, index) => id === keptAfter[index]) ? { before: left, after: right } : undefined;
}

function byId(list: readonly Json[]): ReadonlyMap<string, Json> | undefined {
  const elements = new Map<string, Json>();
  for (const element of list) {
    const id = idOf(element);
    if (id === undefined || elements.has(id)) return undefined;
    elements.set(id, element);
  }
  return elements;
}

/** Removes from the end and inserts from the front, so that `behind` always names an existing element. */
function compareLists(path: Path, lists: ListsById, edits: Edit[]): void {
  const idsBefore = [...lists.before.keys()];
  for (const [index, id] of [...idsBefore.entries()].toReversed()) {
    if (!lists.after.has(id)) {
      edits.push({ type: 'remove', path, ...behind(idsBefore[index - 1]), value: lists.before.get(id) as Json });
    }
  }
  let previous: string | undefined;
  for (const [id, value] of lists.after) {
    const old = lists.before.get(id);
    if (old === undefined) edits.push({ type: 'insert', path, ...behind(previous), value });
    else compare([...path, { id }], old, value, edits);
    previous = id;
  }
}

const behind = (id: string | undefined): { readonly behind?: string } => (id === undefined ? {} : { behind: id });

/** `depth` is the number of path steps already followed. Everything off the path is shared with the old document. */
function applyEdit(node: Json | undefined, edit: Edit, depth: number): Result<Json, Conflict> {
  const part = edit.path[depth];
  if (part === undefined) return edit.type === 'set' ? set(node, edit) : applyToList(node, edit);

  if (typeof part === 'string') {
    const record = node ?? {};
    if (!isRecord(record)) return fail(conflict(edit, undefined, node));
    if (edit.type === 'set' && depth === edit.path.length - 1 && edit.after === undefined) {
      if (!isEqual(record[part], edit.before)) return fail(conflict(edit, edit.before, record[part]));
      const { [part]: _removed, ...rest } = record;
      return ok(rest);
    }
    const inner = applyEdit(record[part], edit, depth + 1);
    return inner.ok ? ok({ ...record, [part]: inner.value }) : inner;
  }

  if (!Array.isArray(node)) return fail(conflict(edit, undefined, node));
  const list = node as readonly Json[];
  const index = list.findIndex((element) => idOf(element) === part.id);
  if (index < 0) return fail(conflict(edit, edit.type === 'set' ? edit.before : edit.value, undefined));
  const inner = applyEdit(list[index], edit, depth + 1);
  return inner.ok ? ok(list.with(index, inner.value)) : inner;
}

function set(node: Json | undefined, edit: Extract<Edit, { type: 'set' }>): Result<Json, Conflict> {
  if (!isEqual(node, edit.before) || edit.after === undefined) return fail(conflict(edit, edit.before, node));
  return ok(edit.after);
}

function applyToList(node: Json | undefined, edit: Exclude<Edit, { type: 'set' }>): Result<Json, Conflict> {
  const list = node ?? [];
  const id = idOf(edit.value);
  if (!Array.isArray(list)) return fail(conflict(edit, undefined, node));
  const elements = list as readonly Json[];
  const index = elements.findIndex((element) => idOf(element) === id);
  if (edit.type === 'remove') {
    if (index < 0 || !isEqual(elements[index], edit.value)) return fail(conflict(edit, edit.value, elements[index]));
    return ok(elements.toSpliced(index, 1));
  }
  if (index >= 0) return fail(conflict(edit, undefined, elements[index]));
  // If the predecessor has since been removed, append the element.
  const before = edit.behind === undefined ? -1 : elements.findIndex((element) => idOf(element) === edit.behind);
  const place = edit.behind !== undefined && before < 0 ? elements.length : before + 1;
  return ok(elements.toSpliced(place, 0, edit.value));
}

const conflict = (edit: Edit, expected: Json | undefined, found: Json | undefined): Conflict => {
  const id = edit.type === 'set' ? undefined : idOf(edit.value);
  return { path: formatPath(id === undefined ? edit.path : [...edit.path, { id }]), expected, found };
};

const isRecord = (value: Json | undefined): value is { readonly [key: string]: Json } =>
  typeof value === 'object' && (value as unknown) !== null && !Array.isArray(value); // a client may send null

function idOf(value: Json | undefined): string | undefined {
  const id = isRecord(value) ? value['id'] : undefined;
  return typeof id === 'string' ? id : undefined;
}

/** Deep equality. The order of list elements matters; the order of object fields does not. */
export function isEqual(a: Json | undefined, b: Json | undefined): boolean {
  if (a === b) return true;
  if (Array.isArray(a) && Array.isArray(b)) {
    const [left, right] = [a as readonly Json[], b as readonly Json[]];
    return left.length === right.length && left.every((element, index) => isEqual(element, right[index]));
  }
  if (!isRecord(a) || !isRecord(b)) return false;
  const [names, others] = [Object.keys(a), Object.keys(b)];
  return names.length === others.length && names.every((name) => Object.hasOwn(b, name) && isEqual(a[name], b[name]));
}
