/** What the option tables record about each option. */
import type { ValueType } from './value-types.ts';

export interface OptionDefinition<T = unknown> {
  readonly type: ValueType<T>;
  /** As it would be written in a configuration. Absent if there is none, or if it depends on other settings. */
  readonly default?: string;
  /** Describes a default that depends on other settings. */
  readonly defaultHelp?: string;
  /** What applies instead of an invalid value in a stored configuration, if not the default or the nearest bound. */
  readonly ifInvalid?: string;
  /** Still accepted. The current name wins if both are set. */
  readonly formerNames?: readonly string[];
  /** One sentence, without a full stop. */
  readonly help: string;
  /** Present if the option is accepted for compatibility but has no effect: the reason, or what to use instead. */
  readonly unsupported?: string;
  /** Written by the cluster or its tools, and not offered to operators. */
  readonly isInternal?: true;
  /**
   * Cluster options only: a set with a date rule may supply the value. The other options are read by every node, partly while
   * it applies replicated messages, and nodes must agree on them whatever their clocks say.
   */
  readonly allowsDateRules?: true;
}

export type OptionTable = Readonly<Record<string, OptionDefinition>>;

/** The parsed value of an option. It can be undefined only if the option has no fixed default. */
export type OptionValue<Definition> =
  Definition extends OptionDefinition<infer T> ? (Definition extends { default: string } ? T : T | undefined) : never;

export interface NamedOption extends OptionDefinition {
  /** The current name. */
  readonly name: string;
}

const indexes = new WeakMap<OptionTable, ReadonlyMap<string, NamedOption>>();

/** The options of a table by their current and former names. */
export function optionsByName(table: OptionTable): ReadonlyMap<string, NamedOption> {
  const index =
    indexes.get(table) ??
    new Map(
      Object.entries(table).flatMap(([name, definition]) => {
        const option = { ...definition, name };
        return [name, ...(definition.formerNames ?? [])].map((each) => [each, option] as const);
      }),
    );
  indexes.set(table, index);
  return index;
}

/** Looks an option up by its current or a former name. Names are case-sensitive. */
export const findOption = (table: OptionTable, name: string): NamedOption | undefined => optionsByName(table).get(name);

/** The names to offer in help and completion. */
export const offeredNames = (table: OptionTable): readonly string[] =>
  Object.entries(table).flatMap(([name, { unsupported, isInternal }]) =>
    unsupported === undefined && isInternal !== true ? [name] : [],
  );
