/**
 * Leaving something out of a file never removes a protection. It stays until the file sets another value, or a command deletes it.
 */
import {
  type AttributeSet,
  clusterOptions,
  constraintPurpose,
  type FencingLevel,
  findOption,
  isEqual,
  namedResources,
  type OptionTable,
  optionValue,
  type Pair,
  resourceMeta,
} from '@systole/cib';
import {
  byKey,
  FENCING,
  isResource,
  type Item,
  type ItemOf,
  keyOf,
  kindWords,
  membersOf,
  type OptionsKind,
} from '../model/items.ts';
import { readValues, setsOf, withValue } from '../model/values.ts';

/**
 * The options that protect something. An omitted option is reset only from the value in `except`, which gives the protection up.
 * If `only` one value protects, it is reset from all others.
 */
type Protective = Readonly<Record<string, { readonly except?: string; readonly only?: string }>>;

const properties = {
  'fencing-enabled': { except: 'false' },
  'fencing-action': {},
  'fencing-timeout': {},
  'fencing-grace': {},
  'fencing-reaction': { except: 'stop' },
  'fencing-max-attempts': {},
  'fencing-watchdog-timeout': {},
  'priority-fencing-delay': {},
  'startup-fencing': { except: 'false' },
  'dc-deadtime': {},
  'no-quorum-policy': { except: 'ignore' },
  'ticket-lease': {},
  'ticket-acquire-after': {},
  'ticket-auto': {},
  'maintenance-mode': { except: 'false' },
  'shutdown-lock': { except: 'false' },
  'enable-acl': { except: 'false' },
} satisfies Partial<Record<keyof typeof clusterOptions, Protective[string]>>;

const metaAttributes = {
  'self-healing': {},
  'prevent-external-start': { except: 'false' },
  'allow-duplicates': { except: 'true' },
  requires: { except: 'nothing' },
  provides: {},
  'multiple-active': { only: 'block' },
  maintenance: { except: 'false' },
  'is-managed': { except: 'true' },
  ...Object.fromEntries(Object.keys(resourceMeta).flatMap((name) => (name.startsWith('data-') ? [[name, {}]] : []))),
} satisfies Partial<Record<keyof typeof resourceMeta, Protective[string]>>;

const currentName = (table: OptionTable, name = ''): string => findOption(table, name)?.name ?? name;

function protects(table: OptionTable, protective: Protective, { name = '', value }: Pair): boolean {
  const option = findOption(table, name);
  const entry = option && protective[option.name];
  if (option === undefined || entry === undefined) return false;
  if (entry.only !== undefined) return optionValue(option, value) === optionValue(option, entry.only);
  return entry.except === undefined || optionValue(option, value) !== optionValue(option, entry.except);
}

export interface Protected {
  readonly items: readonly Item[];
  /** Describes what was kept although `wanted` omits it. */
  readonly kept: readonly string[];
}

/** Adds the protections of `live` that `wanted` omits. Items that need no change keep their identity. */
export function withProtections(live: readonly Item[], wanted: readonly Item[]): Protected {
  const items = new Map(byKey(wanted));
  const kept: string[] = [];
  const put = (item: Item, what: string): void => {
    items.set(keyOf(item.kind, item.id), item);
    kept.push(what);
  };
  const omitted = live.filter((item) => !items.has(keyOf(item.kind, item.id)));
  const devices = fenceDevices(live, omitted);
  for (const item of [...devices, ...wholeSections(omitted, wanted)]) put(item, `${kindWords[item.kind]} ${item.id}`);
  for (const item of omitted) {
    if (item.kind !== 'constraint' || !namedResources(item.value).every((id) => items.has(id))) continue;
    if (isProtective(item, devices, wanted)) put(item, `constraint ${item.id}`);
  }
  const levels = omittedLevels(live, items);
  if (levels.length > 0) put({ kind: 'fencing', id: FENCING, value: [...levelsIn(wanted), ...levels] }, FENCING);

  for (const before of live.filter(isResource)) {
    for (const [name, value] of readValues(before, 'meta')) {
      const item = items.get(before.id);
      if (item?.kind !== before.kind || !protects(resourceMeta, metaAttributes, { name, value })) continue;
      if (!declares(setsOf(item, 'meta'), resourceMeta, name))
        put(withValue(item, 'meta', name, value), `${item.id}: ${name}=${value}`);
    }
  }

  for (const before of live) {
    for (const [name, value] of omittedFenceParameters(before, wanted)) {
      const item = items.get(before.id);
      if (item !== undefined) put(withValue(item, 'parameters', name, value), `${item.id}: ${name}=${value}`);
    }
    const blocking = withBlockingStop(before, items.get(before.id));
    if (blocking !== undefined) put(blocking, `${blocking.id}: op stop on-fail=block`);
  }

  const keepPairs = (kind: OptionsKind, keyword: string, table: OptionTable, isKept: (pair: Pair) => boolean): void => {
    const given = setsIn(wanted, kind).map(({ value }) => value);
    for (const before of setsIn(live, kind).filter(({ value }) => value.rule === undefined)) {
      for (const pair of before.value.pairs.filter((one) => isKept(one) && !declares(given, table, one.name))) {
        const set = plainSet(before, items);
        put({ ...set, value: { ...set.value, pairs: [...set.value.pairs, pair] } }, `${keyword} ${pair.name ?? ''}`);
      }
    }
  };
  // Fencing that is enabled without any means to fence would block every failover.
  const canFence =
    items.values().some(isFenceDevice) ||
    setsIn([...live, ...wanted], 'options').some(({ value }) => value.pairs.some(enablesWatchdog));
  keepPairs(
    'options',
    'property',
    clusterOptions,
    (pair) =>
      protects(clusterOptions, properties, pair) ||
      (!canFence && currentName(clusterOptions, pair.name) === 'fencing-enabled'),
  );
  keepPairs('resourceDefaults', 'rsc_defaults', resourceMeta, (pair) => protects(resourceMeta, metaAttributes, pair));
  return { items: [...items.values()], kept };
}

const fenceDelays = ['pcmk_delay_base', 'pcmk_delay_max'];
const fenceTargets = ['pcmk_host_list', 'pcmk_host_map', 'pcmk_host_check'];

const setsParameter = (item: Item, names: readonly string[]): boolean =>
  setsOf(item, 'parameters').some(({ pairs }) => pairs.some(({ name = '' }) => names.includes(name)));

/** A file that has any delay owns all of them: if a delay that it moves to another device were kept, both nodes would wait equally long. */
function omittedFenceParameters(before: Item, wanted: readonly Item[]): readonly (readonly [string, string])[] {
  const item = isFenceDevice(before) ? wanted.find((one) => one.id === before.id && isFenceDevice(one)) : undefined;
  if (item === undefined) return [];
  const names = [
    ...(wanted.some((one) => setsParameter(one, fenceDelays)) ? [] : fenceDelays),
    ...(setsParameter(item, fenceTargets) ? [] : fenceTargets),
  ];
  return [...readValues(before, 'parameters')].filter(([name]) => names.includes(name));
}

/** `on-fail=block` keeps a stop from killing the service. Undefined if `item` needs no change. */
function withBlockingStop(before: Item, item: Item | undefined): Item | undefined {
  if (before.kind !== 'primitive' || item?.kind !== 'primitive') return undefined;
  const { operations } = item.value;
  const [old, given] = [before.value.operations, operations].map(({ list }) =>
    list.find(({ name }) => name === 'stop'),
  );
  if (old?.onFail !== 'block' || given?.onFail !== undefined || operations.idRef !== undefined) return undefined;
  const list =
    given === undefined
      ? [...operations.list, old]
      : operations.list.map((one) => (one === given ? { ...one, onFail: 'block' } : one));
  return { ...item, value: { ...item.value, operations: { ...operations, list } } };
}

const enablesWatchdog = ({ name, value }: Pair): boolean =>
  currentName(clusterOptions, name) === 'fencing-watchdog-timeout' &&
  optionValue(clusterOptions['fencing-watchdog-timeout'], value) !== 0;

/** An earlier `self-healing` default must not take precedence over the one that a file has in a set with another ID. */
export function withoutOverriddenDefault(items: readonly Item[], file: readonly Item[]): readonly Item[] {
  const isSetting = ({ name }: Pair): boolean => name === 'self-healing';
  const settingsIn = (all: readonly Item[]) =>
    setsIn(all, 'resourceDefaults').filter(({ value }) => value.rule === undefined && value.pairs.some(isSetting));
  const [own] = settingsIn(file);
  const sets = settingsIn(items);
  if (!sets.some(({ id }) => id === own?.id)) return items;
  return items.map((item) => {
    const set = sets.find((one) => one === item && one.id !== own?.id);
    return set ? { ...set, value: { ...set.value, pairs: set.value.pairs.filter((pair) => !isSetting(pair)) } } : item;
  });
}

const declares = (sets: readonly AttributeSet[], table: OptionTable, name: string | undefined): boolean =>
  sets.some(({ pairs }) => pairs.some((pair) => currentName(table, pair.name) === currentName(table, name)));

const setsIn = (items: readonly Item[], kind: OptionsKind): readonly ItemOf<OptionsKind>[] =>
  items.filter((item): item is ItemOf<OptionsKind> => item.kind === kind);

/** The set that takes the values of `before`: preferably the same one, and never one that has a rule. */
function plainSet(before: ItemOf<OptionsKind>, items: ReadonlyMap<string, Item>): ItemOf<OptionsKind> {
  const sets = setsIn([...items.values()], before.kind).filter(
    ({ value }) => value.rule === undefined && value.idRef === undefined,
  );
  const id = items.has(before.id) ? `${before.id}-kept` : before.id;
  return sets.find((set) => set.id === before.id) ?? sets[0] ?? { ...before, id, value: { id, pairs: [] } };
}

const isFenceDevice = (item: Item): boolean =>
  (item.kind === 'primitive' || item.kind === 'template') && item.value.agent?.class === 'stonith';

/** The omitted fence devices, with their templates, and the omitted groups and clones that contain nothing else. */
function fenceDevices(live: readonly Item[], omitted: readonly Item[]): readonly Item[] {
  const [present, gone] = [byKey(live), byKey(omitted)];
  const isDevice = (item: Item | undefined): boolean => {
    if (item?.kind === 'group' || item?.kind === 'clone') return membersOf(item).every((id) => isDevice(gone.get(id)));
    if (item?.kind === 'primitive' && item.value.template !== undefined)
      return isDevice(present.get(item.value.template));
    return item !== undefined && isFenceDevice(item);
  };
  return omitted.filter(isDevice);
}

/** A file that has any statement of a section owns the whole section, so that it can revoke a permission. */
const sections: readonly (readonly Item['kind'][])[] = [['aclRole', 'aclTarget', 'aclGroup'], ['alert']];

const wholeSections = (omitted: readonly Item[], wanted: readonly Item[]): readonly Item[] =>
  sections.flatMap((kinds) =>
    wanted.some(({ kind }) => kinds.includes(kind)) ? [] : omitted.filter(({ kind }) => kinds.includes(kind)),
  );

function isProtective({ value }: ItemOf<'constraint'>, devices: readonly Item[], wanted: readonly Item[]): boolean {
  const named = namedResources(value);
  if (value.kind === 'ticket') {
    const ticketed = wanted.flatMap((item) =>
      item.kind === 'constraint' && item.value.kind === 'ticket' ? namedResources(item.value) : [],
    );
    return !named.every((id) => ticketed.includes(id));
  }
  const purpose = constraintPurpose(value);
  if (purpose !== undefined) return !['needs', 'address', 'move', 'sole-copy', 'forced-copy'].includes(purpose);
  return named.length > 0 && named.every((id) => devices.some((device) => device.id === id));
}

const levelsIn = (items: Iterable<Item>): readonly FencingLevel[] =>
  [...items].flatMap((item) => (item.kind === 'fencing' ? item.value : []));

/** The levels of the targets for which `items` have none. */
function omittedLevels(live: readonly Item[], items: ReadonlyMap<string, Item>): readonly FencingLevel[] {
  const given = levelsIn(items.values());
  return levelsIn(live)
    .filter(({ target }) => !given.some((level) => isEqual(level.target, target)))
    .map((level) => (given.some(({ id }) => id === level.id) ? { ...level, id: `${level.id}-kept` } : level));
}

export const keptText = (kept: readonly string[], source = 'the file'): string =>
  `not in ${source}, and left unchanged: ${kept.join(', ')}; to remove one, use systole configure delete or edit`;
