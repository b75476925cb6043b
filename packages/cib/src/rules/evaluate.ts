/**
 * Evaluates a rule at a given time for a node, resource or operation. As in Pacemaker, an expression is false if it is
 * malformed or if its input is unavailable, such as node attributes without a node.
 *
 * Semantics: Pacemaker Explained, "Rules".
 */
import type {
  AttributeExpression,
  DateExpression,
  Expression,
  OperationExpression,
  ResourceExpression,
  Rule,
} from '../model/attributes.ts';
import { readDuration } from '@systole/kernel';
import type { AgentName } from '../model/resources.ts';
import { compareValues, type ValueType } from './compare.ts';
import { dateOutcome } from './date-expression.ts';
import type { References } from './references.ts';

export interface RuleContext {
  /** Seconds since the Unix epoch. */
  readonly now: number;
  /** Time zone for date specifications and for dates without an offset. Default: UTC. */
  readonly timeZone?: string;
  readonly references: References;
  /** The node's attributes, if the rule is evaluated for a node. */
  readonly nodeAttributes?: ReadonlyMap<string, string>;
  /** The resource's parameters and meta attributes, for `value-source=param` and `value-source=meta`. */
  readonly parameters?: ReadonlyMap<string, string>;
  readonly meta?: ReadonlyMap<string, string>;
  readonly agent?: Partial<AgentName>;
  readonly operation?: { readonly name: string; readonly intervalMs: number };
  /** The match and capture groups of a resource pattern, for `%0` to `%9` in attribute names. */
  readonly submatches?: readonly (string | undefined)[];
  /**
   * Called with each future time (seconds since the Unix epoch) at which an evaluated expression may change its result.
   */
  readonly noteChange?: (at: number) => void;
}

/** Evaluates `rule`. A rule without expressions is true; a dangling reference is false. */
export function evaluateRule(rule: Rule, context: RuleContext): boolean {
  const resolved = rule.idRef === undefined ? rule : context.references.rule(rule.idRef);
  if (resolved === undefined) return false;
  if (resolved.expressions.length === 0) return true;
  const holds = (expression: Expression): boolean => evaluateExpression(expression, context);
  return resolved.booleanOp === 'or' ? resolved.expressions.some(holds) : resolved.expressions.every(holds);
}

function evaluateExpression(expression: Expression, context: RuleContext): boolean {
  switch (expression.type) {
    case 'rule':
      return evaluateRule(expression.rule, context);
    case 'attribute':
      return evaluateAttribute(expression, context);
    case 'date':
      return evaluateDate(expression, context);
    case 'resource':
      return evaluateResource(expression, context.agent ?? {});
    case 'operation':
      return evaluateOperation(expression, context.operation);
  }
}

/** Tests the value of a node attribute, which is undefined if the node does not have the attribute. */
type Operator = (actual: string | undefined, expression: AttributeExpression, context: RuleContext) => boolean;

/** A presence test is malformed if it has a value. */
const presence =
  (isExpected: boolean): Operator =>
  (actual, { value }) =>
    value === undefined && (actual !== undefined) === isExpected;

/** Two missing values are equal. */
const equality =
  (isExpected: boolean): Operator =>
  (actual, expression, context) =>
    expression.value !== undefined &&
    (compareValues(actual, operandOf(expression, context), expression.valueType ?? 'string') === 0) === isExpected;

/** A missing value is neither less nor greater than another. */
const ordering =
  (accepts: (order: number) => boolean): Operator =>
  (actual, expression, context) => {
    const operand = operandOf(expression, context);
    if (actual === undefined || operand === undefined) return false;
    return accepts(compareValues(actual, operand, expression.valueType ?? numericType(actual, operand)));
  };

const numericType = (a: string, b: string): ValueType => (a.includes('.') || b.includes('.') ? 'number' : 'integer');

const operators: Readonly<Record<AttributeExpression['operation'], Operator>> = {
  defined: presence(true),
  not_defined: presence(false),
  eq: equality(true),
  ne: equality(false),
  lt: ordering((order) => order < 0),
  lte: ordering((order) => order <= 0),
  gt: ordering((order) => order > 0),
  gte: ordering((order) => order >= 0),
};

const valueSources = { param: 'parameters', meta: 'meta' } as const;

const operandOf = ({ value, valueSource = 'literal' }: AttributeExpression, context: RuleContext): string | undefined =>
  value === undefined || valueSource === 'literal' ? value : context[valueSources[valueSource]]?.get(value);

const expandName = (name: string, { submatches }: RuleContext): string =>
  submatches === undefined ? name : name.replaceAll(/%(\d)/g, (_, digit: string) => submatches[Number(digit)] ?? '');

function evaluateAttribute(expression: AttributeExpression, context: RuleContext): boolean {
  const actual = context.nodeAttributes?.get(expandName(expression.attribute, context));
  return operators[expression.operation](actual, expression, context);
}

function evaluateDate(expression: DateExpression, { now, timeZone = 'UTC', noteChange }: RuleContext): boolean {
  const outcome = dateOutcome(expression, now, timeZone);
  if (outcome === undefined) return false;
  if (outcome.changeAt < Infinity) noteChange?.(outcome.changeAt);
  return outcome.holds;
}

function evaluateResource(expression: ResourceExpression, agent: Partial<AgentName>): boolean {
  const fits = (wanted: string | undefined, actual: string | undefined): boolean =>
    wanted === undefined || wanted === actual;
  return (
    fits(expression.class, agent.class) &&
    fits(expression.provider, agent.provider) &&
    fits(expression.agentType, agent.type)
  );
}

function evaluateOperation(expression: OperationExpression, operation: RuleContext['operation']): boolean {
  if (operation === undefined || operation.name !== expression.name) return false;
  if (expression.interval === undefined) return true;
  return readDuration(expression.interval)?.ms === operation.intervalMs;
}
