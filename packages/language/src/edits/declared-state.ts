/**
 * Computes the configuration that a file declares, for `systole apply` and `systole diff`.
 *
 * The file owns the definitions: whatever it omits is removed, except the protections of `draft/protections.ts`. It does not own operational state, which operators and agents
 * change while the cluster runs. That is preserved unless the file sets it explicitly, and the state of agents even then.
 */
import {
  type AttributeSet,
  clusterOptions,
  type Configuration,
  findOption,
  isEqual,
  isTemporary,
  type Json,
  namedResources,
  type Pair,
  pendingOperations,
  traitsOf,
  withoutOperations,
} from '@systole/cib';
import { Draft } from '../draft/draft.ts';
import { inheritIds } from '../model/ids.ts';
import { byKey, fromConfiguration, isOptions, type Item, type ItemOf, type OptionsKind } from '../model/items.ts';
import { LanguageProblem } from '../text/problem.ts';
import { didYouMean } from '../text/suggest.ts';
import { readValue, readValues, setsOf, type ValueField, valuesByRule, withSets, withValue } from '../model/values.ts';
import { withAgentState, withoutAgentState } from '../draft/agent-state.ts';

/** The meta attributes that `resource stop`, `unmanage` and `maintenance` set. */
const operationalMeta: ReadonlySet<string> = new Set(['target-role', 'is-managed', 'maintenance']);
/** Cluster-wide modes, and the properties that are set when the cluster is created. */
const operationalProperties: ReadonlySet<string> = new Set([
  'maintenance-mode',
  'stop-all-resources',
  'cluster-name',
  'fencing-grace',
]);
/** The utilization that the virtual machine agents measure themselves. */
const measuredUtilization: ReadonlySet<string> = new Set(['cpu', 'hv_memory', 'host_memory']);

export interface DeclaredState {
  /** The same object as the current configuration if there is no difference. */
  readonly configuration: Configuration;
  /** Descriptions of the operational state that was preserved although the file omits it. */
  readonly preserved: readonly string[];
  /** Descriptions of values in the file that were ignored, because agents maintain them. */
  readonly ignored: readonly string[];
}

/**
 * @param loaded The items of a draft of `current` after the file has been loaded with `replace`.
 * @throws LanguageProblem or LanguageProblems if the result would be invalid.
 */
export function declaredState(live: Configuration, given: readonly Item[]): DeclaredState {
  // A restart or relocation in progress is not a difference.
  const current = withoutOperations(
    live,
    pendingOperations(live).filter(({ kind }) => kind !== 'move'),
  );
  const items = fromConfiguration(current);
  const { items: loaded, kept, ignored } = withAgentState(items, given);
  const existing = byKey(items);
  const wanted = byKey(loaded);
  const preserved = [...kept];
  const merge = (before: Item, item: Item | undefined): Item | undefined => {
    if (item !== undefined && item.kind !== before.kind) return item;
    if (isOptions(before)) return mergeOptions(before, item as ItemOf<OptionsKind> | undefined, loaded, preserved);
    if (item !== undefined)
      return before.kind === 'node' ? mergeNode(before, item) : mergeResource(before, item, preserved);
    if (before.kind !== 'constraint' || !isTemporary(before.id)) return undefined;
    if (!namedResources(before.value).every((id) => wanted.has(id))) return undefined;
    preserved.push(`constraint ${before.id}`);
    return before;
  };

  const result: Item[] = [];
  let isChanged = false;
  for (const [key, before] of existing) {
    const item = merge(before, wanted.get(key));
    const isSame = item !== undefined && item.kind === before.kind && satisfies(before.value, item.value);
    if (item !== undefined) result.push(isSame ? before : inheritIds(before, item));
    isChanged ||= !isSame;
  }
  for (const [key, item] of wanted) {
    if (existing.has(key)) continue;
    if (item.kind === 'node') refuseNewMember(item, current);
    // A statement that sets nothing, such as a bare `property`, is not a difference.
    if (isOptions(item) && item.value.pairs.length === 0 && item.value.idRef === undefined) continue;
    result.push(item);
    isChanged = true;
  }
  if (!isChanged) return { configuration: live, preserved, ignored };
  const draft = new Draft(current);
  draft.erase();
  for (const item of result) draft.update(item);
  // A reference can be compared only now that it has been resolved.
  const configuration = draft.finish();
  return { configuration: satisfies(current, configuration) ? live : configuration, preserved, ignored };
}

/** The part of a configuration that a file should own: everything except what `declaredState` preserves. */
export function definitionsOf(items: readonly Item[]): readonly Item[] {
  return withoutAgentState(items).flatMap((item): readonly Item[] => {
    if (item.kind === 'constraint') return isTemporary(item.id) ? [] : [item];
    if (isOptions(item)) {
      const pairs = item.value.pairs.filter(
        ({ name = '' }) => item.value.rule !== undefined || !isOperational(item.kind, name),
      );
      return pairs.length === 0 && item.value.idRef === undefined ? [] : [{ ...item, value: { ...item.value, pairs } }];
    }
    let bare: Item = item;
    for (const field of ['meta', 'attributes', 'utilization'] as const)
      for (const [name, value] of readValues(item, field))
        if (isStateOf(item, field, name, value)) bare = withValue(bare, field, name, undefined);
    const isEmpty = bare.kind === 'node' && [...bare.value.attributes, ...bare.value.utilization].every(isEmptySet);
    return isEmpty ? [] : [bare];
  });
}

/** Whether a value of a resource or node is operational state. */
function isStateOf(item: Item, field: ValueField, name: string, value: string): boolean {
  if (field === 'meta') return item.kind !== 'alert' && operationalMeta.has(name);
  if (field === 'attributes') return item.kind === 'node' && (name === 'standby' || name === 'maintenance');
  // `resource secret` stores the value on the nodes, and leaves this placeholder.
  if (field === 'parameters') return value === 'lrm://';
  const isMachine = item.kind === 'primitive' && traitsOf(item.value.agent).isMachine === true;
  return isMachine && measuredUtilization.has(name);
}

const isOperational = (kind: OptionsKind, name: string): boolean =>
  kind === 'options'
    ? operationalProperties.has(name) || findOption(clusterOptions, name)?.isInternal === true
    : kind === 'resourceDefaults' && operationalMeta.has(name);

/** A new member changes quorum, so a typo in a node name must not add one. */
function refuseNewMember(item: ItemOf<'node'>, { nodes }: Configuration): void {
  if (item.value.type === 'remote') return;
  const names = nodes.map(({ name }) => name);
  throw new LanguageProblem(`${item.id} is not a node of this cluster${didYouMean(item.id, names)}`, {
    place: item.place,
    hint: `To add it, run: systole cluster add ${item.id}`,
  });
}

/** Sets the node's attributes that the file names, and leaves all others, such as `standby`. */
function mergeNode(before: Item, item: Item): Item {
  let merged = before;
  for (const field of ['attributes', 'utilization'] as const) {
    for (const [name, value] of readValues(item, field))
      if (readValue(merged, field, name) !== value) merged = withValue(merged, field, name, value);
    const ruled = setsOf(item, field).filter(({ rule }) => rule !== undefined);
    const plain = setsOf(merged, field).filter(({ rule }) => rule === undefined);
    if (ruled.length > 0) merged = withSets(merged, field, [...plain, ...ruled]);
  }
  return merged;
}

function mergeResource(before: Item, item: Item, preserved: string[]): Item {
  let merged = item;
  for (const field of ['meta', 'parameters', 'utilization'] as const) {
    for (const [name, value] of readValues(before, field)) {
      if (!isStateOf(before, field, name, value)) continue;
      if (readValue(item, field, name) !== undefined || valuesByRule(item, field, name).length > 0) continue;
      merged = withValue(merged, field, name, value);
      preserved.push(`${before.id}: ${name}=${value}`);
    }
  }
  return merged;
}

/** Preserves the operational values of a set, and custom properties, which may belong to an agent of an earlier release. */
function mergeOptions(
  before: ItemOf<OptionsKind>,
  item: ItemOf<OptionsKind> | undefined,
  loaded: readonly Item[],
  preserved: string[],
): Item | undefined {
  const { kind } = before;
  const declared = new Set(
    loaded.flatMap((one) => (isOptions(one) && one.kind === kind ? one.value.pairs.map(({ name }) => name) : [])),
  );
  const isPreserved = ({ name = '' }: Pair): boolean => {
    if (declared.has(name) || before.value.rule !== undefined) return false;
    return isOperational(kind, name) || (kind === 'options' && findOption(clusterOptions, name) === undefined);
  };
  const pairs = before.value.pairs.filter(isPreserved);
  const keyword = kind === 'options' ? 'property' : 'rsc_defaults';
  preserved.push(...pairs.map(({ name }) => `${keyword} ${name}`));
  // A set that a command has emptied has no effect.
  if (item === undefined && pairs.length === 0 && before.value.pairs.length > 0) return undefined;
  const value: AttributeSet = item === undefined ? { ...before.value, pairs: [] } : item.value;
  return { ...before, value: { ...value, pairs: [...value.pairs, ...pairs] } };
}

const isRecord = (value: unknown): value is Readonly<Record<string, unknown>> =>
  typeof value === 'object' && value !== null && !Array.isArray(value);

/** An attribute set without any effect, which a command leaves behind when it deletes the last value. */
const isEmptySet = (value: unknown): boolean =>
  isRecord(value) && isEqual(value['pairs'] as Json, []) && value['rule'] === undefined && value['idRef'] === undefined;

/** Whether a stored value means what the file says. Generated IDs and the order of name-value pairs do not matter. */
function satisfies(stored: unknown, wanted: unknown, field = ''): boolean {
  if (Array.isArray(stored) && Array.isArray(wanted)) {
    const normalized = (list: readonly unknown[]): readonly unknown[] =>
      field === 'pairs'
        ? (list as readonly Pair[]).toSorted((a, b) => (a.name ?? '').localeCompare(b.name ?? ''))
        : list.filter((one) => !isEmptySet(one));
    const [left, right] = [normalized(stored), normalized(wanted)];
    return left.length === right.length && left.every((one, index) => satisfies(one, right[index]));
  }
  if (!isRecord(stored) || !isRecord(wanted)) return stored === wanted;
  return Object.keys({ ...stored, ...wanted }).every(
    (key) => (key === 'id' && (wanted[key] ?? '') === '') || satisfies(stored[key], wanted[key], key),
  );
}
