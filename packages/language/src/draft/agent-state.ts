/**
 * The state that agents and their hooks keep in the configuration: constraints, cluster properties and node attributes.
 * It says which replica is up to date, so a file or an earlier configuration must neither remove it nor bring back an
 * old value.
 *
 * Pacemaker's tools record in a comment what an agent writes. Names identify the state of well-known agents in a
 * configuration that has no such record, and what hooks write: they run outside the cluster, like an operator.
 */
import {
  clusterOptions,
  type Configuration,
  findOption,
  isSoleCopyId,
  isTemporary,
  mayWriteAgentState,
  namedResources,
  type Origin,
  volumesOf,
  withoutTemporaryElements,
} from '@systole/cib';
import { drbdResourceOf, isDrbdFence } from '../model/drbd-fence.ts';
import {
  byKey,
  fromConfiguration,
  isResource,
  type Item,
  type ItemOf,
  keyOf,
  toConfiguration,
} from '../model/items.ts';
import { readValue, readValues, withValue } from '../model/values.ts';
import { withDataRecords } from './data-records.ts';
import { followRename } from './rename.ts';

/** A comment that begins with this word marks a constraint, or lists the names that agents own in a set or a node. */
const mark = 'agent-state';

/** SAP HANA's agents and hooks, and the replication state of MySQL, MariaDB, Redis and PostgreSQL. */
const knownName = /^(?:hana|lpa)_|_REPL_INFO$|-data-status$/;
/** The part of that state that SAP HANA's hooks write. */
const hookName = /^hana_.*_(?:site_|glob_|gsh$)|srHook/i;

const nodeFields = ['attributes', 'utilization'] as const;

const commentsOf = ({ value }: Item): readonly string[] => ('comments' in value ? value.comments : undefined) ?? [];
const isMark = (comment: string): boolean => comment.trim().split(' ')[0] === mark;
const marksOf = (item: Item): readonly string[] => commentsOf(item).filter(isMark);
const markedNames = (item: Item): readonly string[] => marksOf(item).flatMap((one) => one.trim().split(' ').slice(1));

function withMarks<Each extends Item>(item: Each, marks: readonly string[]): Each {
  if (marksOf(item).join() === marks.join()) return item;
  const { comments: _earlier, ...value } = item.value as { readonly comments?: unknown };
  const comments = [...commentsOf(item).filter((one) => !isMark(one)), ...marks];
  return { ...item, value: comments.length === 0 ? value : { ...value, comments } };
}

/** The values of a set of properties or of a node. */
const valuesOf = (item: Item | undefined): ReadonlyMap<string, string | undefined> =>
  new Map(
    item?.kind === 'options'
      ? item.value.pairs.map(({ name = '', value }) => [name, value] as const)
      : item?.kind === 'node'
        ? nodeFields.flatMap((field) => [...readValues(item, field)])
        : [],
  );

/** Includes names that an agent has deleted. */
const agentNamesOf = (item: Item): readonly string[] => [
  ...markedNames(item),
  ...[...valuesOf(item).keys()].filter((name) => knownName.test(name)),
];

const isAgentConstraint = (item: Item): item is ItemOf<'constraint'> =>
  item.kind === 'constraint' && (isDrbdFence(item) || marksOf(item).length > 0);

/** Files and backups of earlier releases have the record of a volume as a constraint. */
const isVolumeRecord = ({ kind, id }: Item): boolean => kind === 'constraint' && isSoleCopyId(id);

function withoutRedisRecords(item: Item): Item {
  if (item.kind !== 'options') return item;
  const pairs = item.value.pairs.filter(({ name = '' }) => !/^systole_.+_REPL_INFO$/.test(name));
  return pairs.length === item.value.pairs.length ? item : { ...item, value: { ...item.value, pairs } };
}

const relevant = (whole: Configuration): Item[] => fromConfiguration({ ...whole, resources: [] });

function writtenNames(before: Item | undefined, after: Item): readonly string[] {
  const [from, to] = [valuesOf(before), valuesOf(after)];
  return [...from.keys(), ...to.keys()].filter((name) => from.get(name) !== to.get(name));
}

/** Whether a caller of Pacemaker's tools that is not an agent has changed the state of agents, other than what hooks write. */
export function overridesAgentState(before: Configuration, after: Configuration): boolean {
  const earlier = byKey(relevant(before));
  const written = relevant(after).flatMap((item) =>
    writtenNames(earlier.get(keyOf(item.kind, item.id)), item).filter(
      (name) => knownName.test(name) || markedNames(item).includes(name),
    ),
  );
  return written.length > 0 && !written.some((name) => hookName.test(name));
}

/**
 * Marks what a change through Pacemaker's tools has written. A property that Systole does not know counts even if the
 * caller is not an agent, because that is how hooks store their state.
 */
export function withAgentMarks(before: Configuration, after: Configuration, isAgent: boolean): Configuration {
  const earlier = byKey(relevant(before));
  const isOwn = (item: Item, name: string): boolean =>
    item.kind === 'options'
      ? findOption(clusterOptions, name) === undefined
      : (isAgent || knownName.test(name)) && name !== 'standby' && name !== 'maintenance';
  const marked = relevant(after).map((item) => {
    const old = earlier.get(keyOf(item.kind, item.id));
    if (item.kind === 'constraint')
      return isAgent && old === undefined && !isTemporary(item.id) && !isVolumeRecord(item)
        ? withMarks(item, [mark])
        : item;
    const written = writtenNames(old, item);
    const names = new Set([...markedNames(item), ...written.filter((name) => /^\S+$/.test(name) && isOwn(item, name))]);
    return names.size === 0 ? item : withMarks(item, [[mark, ...names].join(' ')]);
  });
  return { ...toConfiguration(marked, after), resources: after.resources };
}

/** Removes the state of agents and its marks. */
export function withoutAgentState(items: readonly Item[]): readonly Item[] {
  return items.flatMap((item): readonly Item[] => {
    if (item.kind !== 'options' && item.kind !== 'node') return isAgentConstraint(item) ? [] : [item];
    return [withLiveValues(item, undefined, new Set(agentNamesOf(item)))];
  });
}

export interface Merged {
  readonly items: readonly Item[];
  /** Describes the state that was kept although `wanted` omits it. */
  readonly kept: readonly string[];
  /** Describes what was ignored in `wanted`, because agents have changed or removed it. */
  readonly ignored: readonly string[];
}

/** Selects the values of a node or of the cluster properties that are replaced although they count as state. */
type Overrides = (owner: Item, name: string) => boolean;

/**
 * The values that an operator has written into a file, as opposed to those that were saved with their mark. An update
 * sets them all. A whole configuration may be applied again at any time, so it sets only custom properties.
 */
export function overridesIn(file: readonly Item[], isUpdate: boolean): Overrides {
  const owners = file.filter(({ kind }) => kind === 'options' || kind === 'node');
  return ({ kind, id }, name) =>
    (isUpdate || (kind === 'options' && !knownName.test(name))) &&
    owners.some(
      (item) =>
        item.kind === kind &&
        (kind === 'options' || item.id === id) &&
        valuesOf(item).has(name) &&
        !markedNames(item).includes(name),
    );
}

/** Renames the clones that `wanted` has under another name, so that the agents' constraints on them are kept. */
function withClonesRenamed(live: readonly Item[], wanted: readonly Item[]): readonly Item[] {
  const [present, given] = [byKey(live), byKey(wanted)];
  const added = wanted.filter((item) => item.kind === 'clone').filter(({ id }) => !present.has(id));
  return live.reduce((items, old) => {
    if (old.kind !== 'clone' || given.has(old.id)) return items;
    const data = drbdResourceOf(present.get(old.value.member));
    const successor = added.find(
      ({ value: { member } }) =>
        member === old.value.member || (data !== undefined && drbdResourceOf(given.get(member)) === data),
    );
    if (successor === undefined) return items;
    return items.map((item) => (item === old ? successor : (followRename(item, old.id, successor.id) ?? item)));
  }, live);
}

/**
 * Gives `wanted` the state of the agents in `stored`. A cluster without resources has none, and takes that of `wanted`. The records
 * of a volume and of Redis are the exception: an old one could discard the newer copy, and without one the copies are compared.
 */
export function withAgentState(
  stored: readonly Item[],
  wanted: readonly Item[],
  overrides = overridesIn(wanted, false),
): Merged {
  const [kept, ignored]: [string[], string[]] = [[], []];
  if (!stored.some(isResource))
    return { items: wanted.filter((item) => !isVolumeRecord(item)).map(withoutRedisRecords), kept, ignored };
  const live = withClonesRenamed(stored, wanted);
  const [present, given] = [byKey(live), byKey(wanted)];
  const protectedNames = (item: Item): readonly string[] => agentNamesOf(item).filter((name) => !overrides(item, name));
  const sets = live.filter((item) => item.kind === 'options');
  const properties = new Set(sets.flatMap(protectedNames));
  const merge = (item: Item, now: Item | undefined): Item => {
    const names = item.kind === 'options' ? properties : new Set(now === undefined ? [] : protectedNames(now));
    const current = item.kind === 'options' ? new Map(sets.flatMap((set) => [...valuesOf(set)])) : valuesOf(now);
    const owner = item.kind === 'options' ? 'property' : `node ${item.id}:`;
    for (const [name, value] of valuesOf(item))
      if (names.has(name) && current.get(name) !== value) ignored.push(`${owner} ${name}=${value ?? ''}`);
    return withLiveValues(item, now, names);
  };
  const items = wanted.flatMap((item): readonly Item[] => {
    const now = present.get(keyOf(item.kind, item.id));
    if (item.kind === 'options' || item.kind === 'node') return [merge(item, now)];
    if (now !== undefined) return [isAgentConstraint(now) ? now : item];
    if (isVolumeRecord(item)) return [];
    if (!isAgentConstraint(item) || !namedResources(item.value).every((id) => present.has(id))) return [item];
    ignored.push(`constraint ${item.id}`);
    return [];
  });
  for (const item of live) {
    const other = given.get(keyOf(item.kind, item.id));
    const names = item.kind === 'options' ? [...valuesOf(item).keys()].filter((name) => properties.has(name)) : [];
    kept.push(...names.filter((name) => !valuesOf(other).has(name)).map((name) => `property ${name}`));
    if (other !== undefined) continue;
    if (item.kind === 'options' && protectedNames(item).length > 0)
      items.push(withLiveValues({ ...item, value: { ...item.value, pairs: [] } }, item, properties));
    if (!isAgentConstraint(item) || !namedResources(item.value).every((id) => given.has(id))) continue;
    items.push(item);
    kept.push(`constraint ${item.id}`);
  }
  return { items, kept, ignored };
}

/** Replaces the values of these names with those of `live`. A value that then equals the live one keeps its mark. */
function withLiveValues(item: Item, live: Item | undefined, names: ReadonlySet<string>): Item {
  const [given, current] = [valuesOf(item), valuesOf(live)];
  const marked = (live === undefined ? [] : markedNames(live)).filter(
    (name) => names.has(name) || given.get(name) === current.get(name) || markedNames(item).includes(name),
  );
  let merged = withMarks(item, marked.length === 0 ? [] : [[mark, ...marked].join(' ')]);
  if (merged.kind === 'options') {
    const { pairs } = merged.value;
    const own = live?.kind === 'options' ? live.value.pairs.filter(({ name = '' }) => names.has(name)) : [];
    const replaced = pairs.flatMap((pair) =>
      names.has(pair.name ?? '') ? (own.find(({ name }) => name === pair.name) ?? []) : pair,
    );
    return { ...merged, value: { ...merged.value, pairs: [...new Set([...replaced, ...own])] } };
  }
  for (const field of nodeFields) {
    for (const name of names) {
      const value = live && readValue(live, field, name);
      if (readValue(merged, field, name) !== value) merged = withValue(merged, field, name, value);
    }
  }
  return merged;
}

export const ignoredText = (what: string): string =>
  `warning: ignored ${what}, which an agent or its hook maintains; to change it anyway, use systole configure edit`;

const restorable = (earlier: Configuration, live: Configuration): Configuration =>
  withDataRecords(live, withoutTemporaryElements(earlier, live));

/** An earlier or imported configuration as it may replace `live`. It does not begin its operations a second time. */
export function replacementOf(
  live: Configuration,
  earlier: Configuration,
  overrides?: Overrides,
): { readonly configuration: Configuration; readonly ignored: readonly string[] } {
  const wanted = restorable(earlier, live);
  const { items, ignored } = withAgentState(fromConfiguration(live), fromConfiguration(wanted), overrides);
  return { configuration: { ...toConfiguration(items, wanted), resources: wanted.resources }, ignored };
}

/**
 * The result of a rollback to `earlier`. `origins` are those of the changes since. It keeps the state that agents and
 * hooks may have written since, and reverts what an operator has done to the rest.
 */
export function rolledBack(live: Configuration, earlier: Configuration, origins: readonly Origin[]): Configuration {
  const writes = origins.filter(mayWriteAgentState);
  // Only for feature set 16, whose service commands write the record of a volume into the configuration.
  const hasVolumes = [live, earlier].some((one) => volumesOf(one).length > 0);
  if (writes.length === 0 && !hasVolumes) return restorable(earlier, live);
  const isWritten = (name: string): boolean =>
    writes.some((origin) => origin.type !== 'attribute' || origin.name === name);
  const { configuration } = replacementOf(live, earlier, (_owner, name) => !isWritten(name));
  return configuration;
}
