/**
 * Attribute sets (name-value pairs) and the rules that control when a set applies. Used throughout the configuration.
 */
import type { Score } from './score.ts';

/**
 * A name and value. `value` is absent if the pair was configured without one, or refers to another pair through
 * `idRef`.
 */
export interface Pair {
  readonly id?: string;
  readonly name?: string;
  readonly value?: string;
  /** The id of another pair whose name and value are used here. `name`, if present, overrides its name. */
  readonly idRef?: string;
}

/** Pairs that apply together. If several sets define a name, the higher score wins; ties go to the later set. */
export interface AttributeSet {
  readonly id?: string;
  /** The id of another set to use instead. No other field is then present. */
  readonly idRef?: string;
  readonly score?: Score;
  readonly rule?: Rule;
  readonly pairs: readonly Pair[];
  /** The comments that precede this set in the configuration text. Only for options and defaults. */
  readonly comments?: readonly string[];
}

/** A condition evaluated for a node at a point in time. In a location constraint it also carries the score. */
export interface Rule {
  readonly id?: string;
  /** The id of another rule to use instead. */
  readonly idRef?: string;
  readonly score?: Score;
  /** The node attribute whose value is the score. */
  readonly scoreAttribute?: string;
  readonly role?: Role;
  /** How the expressions are combined. Default: `and`. */
  readonly booleanOp?: 'and' | 'or';
  readonly expressions: readonly Expression[];
}

export type Expression =
  | { readonly type: 'rule'; readonly rule: Rule }
  | AttributeExpression
  | DateExpression
  | ResourceExpression
  | OperationExpression;

export interface AttributeExpression {
  readonly type: 'attribute';
  readonly id?: string;
  readonly attribute: string;
  readonly operation: 'lt' | 'gt' | 'lte' | 'gte' | 'eq' | 'ne' | 'defined' | 'not_defined';
  readonly value?: string;
  readonly valueType?: 'string' | 'integer' | 'number' | 'version';
  readonly valueSource?: 'literal' | 'param' | 'meta';
}

export interface DateExpression {
  readonly type: 'date';
  readonly id?: string;
  readonly operation: 'gt' | 'lt' | 'in_range' | 'date_spec';
  /** ISO 8601. */
  readonly start?: string;
  readonly end?: string;
  /** Amounts by unit, as configured: `hours`, `months`, … */
  readonly duration?: Readonly<Record<string, string>>;
  /** Ranges by unit, as configured: `hours: '9-16'`, `weekdays: '1-5'`, … */
  readonly dateSpec?: Readonly<Record<string, string>>;
}

/** Matches resources by agent. Valid only in resource and operation defaults. */
export interface ResourceExpression {
  readonly type: 'resource';
  readonly id?: string;
  readonly class?: string;
  readonly provider?: string;
  readonly agentType?: string;
}

/** Matches operations by name and, optionally, by interval. Valid only in operation defaults. */
export interface OperationExpression {
  readonly type: 'operation';
  readonly id?: string;
  readonly name: string;
  readonly interval?: string;
}

/** The current or desired role of an instance. */
export type Role = 'Stopped' | 'Started' | 'Promoted' | 'Unpromoted';

/** Maximum number of characters in a value or description. Generous, because some parameters contain whole scripts. */
export const valueLengthMax = 65_536;

/** The fields of a duration or a date specification. */
export const dateUnits = [
  'years',
  'months',
  'weeks',
  'days',
  'hours',
  'minutes',
  'seconds',
  'monthdays',
  'weekdays',
  'yeardays',
  'weekyears',
];
