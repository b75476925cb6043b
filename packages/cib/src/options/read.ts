/** The reader of options. It applies set precedence, rules, former names, letter case and defaults. */
import type { AttributeSet, Rule } from '../model/attributes.ts';
import type { Configuration } from '../model/configuration.ts';
import type { RuleContext } from '../rules/evaluate.ts';
import { valuesOf } from '../rules/merge-sets.ts';
import { type References, references } from '../rules/references.ts';
import { type ClusterOptionName, clusterOptions } from './cluster-options.ts';
import { findOption, type OptionDefinition, type OptionTable, type OptionValue } from './definition.ts';
import { resourceMeta } from './meta-attributes.ts';

/** The set of cluster options that wins over all others, whatever their scores. */
export const bootstrapSetId = 'cib-bootstrap-options';

/** Typed access to values that have already been merged from their sets. */
export class OptionValues<Table extends OptionTable> {
  readonly #table: Table;
  /** All values by the names under which they are written, including names that the table does not have. */
  readonly raw: ReadonlyMap<string, string>;

  constructor(table: Table, raw: ReadonlyMap<string, string>) {
    this.#table = table;
    this.raw = raw;
  }

  /** The effective value. Durations are in milliseconds. `optionProblems` reports values that are invalid. */
  get<Name extends keyof Table & string>(name: Name): OptionValue<Table[Name]> {
    return effectiveValue(this.#table[name] as OptionDefinition, this.written(name)) as OptionValue<Table[Name]>;
  }

  /** The text as configured under any name of the option; undefined if it is not set. `name` need not be in the table. */
  written(name: string): string | undefined {
    const option = findOption(this.#table, name);
    let value = this.raw.get(option?.name ?? name);
    for (const former of option?.formerNames ?? []) value ??= this.raw.get(former);
    return value;
  }
}

/** The values of the sets that have no rule, for callers that know neither the time nor the node that a rule depends on. */
export function unconditionalValues(sets: readonly AttributeSet[], known = noReferences): ReadonlyMap<string, string> {
  const always = sets.filter((set) => (set.idRef === undefined ? set : known.set(set.idRef))?.rule === undefined);
  return valuesOf(always, { now: 0, references: known });
}

const nothing = (): undefined => undefined;
const noReferences: References = {
  set: nothing,
  pair: nothing,
  rule: nothing,
  resourceSet: nothing,
  operation: nothing,
  operations: nothing,
};

/** Thousands of resources share the same few values, so parsed values are cached. */
const parsedValues = new WeakMap<OptionDefinition, Map<string | undefined, unknown>>();
const cachedValuesMax = 256;

function effectiveValue(definition: OptionDefinition, written: string | undefined): unknown {
  let cache = parsedValues.get(definition);
  if (cache === undefined) parsedValues.set(definition, (cache = new Map()));
  if (cache.has(written)) return cache.get(written);
  const { type, ifInvalid } = definition;
  const parsed = written === undefined ? {} : type.parse(written);
  const isReplaced = parsed.problem?.level === 'error' && ifInvalid !== undefined;
  const fallback = isReplaced ? ifInvalid : parsed.value === undefined ? definition.default : undefined;
  const value = fallback === undefined ? parsed.value : type.parse(fallback).value;
  if (cache.size < cachedValuesMax) cache.set(written, value);
  return value;
}

/** The effective value of one option, given the text that is configured for it, if any. */
export const optionValue = <Definition extends OptionDefinition>(
  definition: Definition,
  written: string | undefined,
): OptionValue<Definition> => effectiveValue(definition, written) as OptionValue<Definition>;

/** The effective value of a resource's meta attribute, given its merged meta attributes. */
export const metaAttribute = <Name extends keyof typeof resourceMeta>(
  meta: ReadonlyMap<string, string>,
  name: Name,
): OptionValue<(typeof resourceMeta)[Name]> => new OptionValues(resourceMeta, meta).get(name);

export type ClusterOptions = OptionValues<typeof clusterOptions>;

const withoutClock = new WeakMap<Configuration, ClusterOptions>();

/**
 * The cluster options. Sets with a date rule apply only if `context` is given, and only to options that allow date rules.
 * All other options therefore have the same value for every caller on every node.
 */
export function readClusterOptions(configuration: Configuration, context?: RuleContext): ClusterOptions {
  let fixed = withoutClock.get(configuration);
  if (fixed === undefined) {
    const known = references(configuration);
    const sets = configuration.options.filter((set) => !hasDateRule(set, known));
    fixed = new OptionValues(
      clusterOptions,
      valuesOf(sets, { now: 0, references: known }, { firstId: bootstrapSetId }),
    );
    withoutClock.set(configuration, fixed);
  }
  if (context === undefined || !configuration.options.some((set) => hasDateRule(set, context.references))) return fixed;
  const current = valuesOf(configuration.options, context, { firstId: bootstrapSetId });
  const entries = [
    ...[...current].filter(([name]) => allowsDateRules(name)),
    ...[...fixed.raw].filter(([name]) => !allowsDateRules(name)),
  ];
  return new OptionValues(clusterOptions, new Map(entries));
}

/** The effective value of one cluster option, ignoring sets with a date rule. Durations are in milliseconds. */
export const clusterOption = <Name extends ClusterOptionName>(
  configuration: Configuration,
  name: Name,
): OptionValue<(typeof clusterOptions)[Name]> => readClusterOptions(configuration).get(name);

/**
 * The time after which a node without quorum has been reset by its watchdog, or runs nothing; 0 if the cluster does not rely on
 * that. A negative option stands for twice `ownWatchdogMs`, the timeout of this node's watchdog.
 */
export function watchdogTimeoutMs(configuration: Configuration, ownWatchdogMs = 0): number {
  const timeoutMs = clusterOption(configuration, 'fencing-watchdog-timeout');
  return timeoutMs < 0 ? 2 * ownWatchdogMs : timeoutMs;
}

/** Names that are not in the table belong to agents and operators, and may follow any rule. */
export function allowsDateRules(name: string): boolean {
  const option = findOption(clusterOptions, name);
  return option === undefined || option.allowsDateRules === true;
}

export function hasDateRule(set: AttributeSet, known: References): boolean {
  const rule = set.idRef === undefined ? set.rule : known.set(set.idRef)?.rule;
  return rule !== undefined && dependsOnDate(rule, known, new Set());
}

function dependsOnDate(written: Rule, known: References, visited: Set<Rule>): boolean {
  const rule = written.idRef === undefined ? written : known.rule(written.idRef);
  if (rule === undefined || visited.has(rule)) return false;
  visited.add(rule);
  return rule.expressions.some(
    (each) => each.type === 'date' || (each.type === 'rule' && dependsOnDate(each.rule, known, visited)),
  );
}
