/**
 * Evaluates a rule at a given time for a node, resource or operation. As in Pacemaker, an expression is false if it is
 * malformed or if its input is unavailable, such as node attributes without a node.
 *
 * Semantics: Pacemaker Explained, "Rules"; details from Pacemaker's lib/common/rules.c.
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
import { addDuration, parseDateTime } from './calendar.ts';
import { compareValues, type ValueType } from './compare.ts';
import { evaluateSpecification } from './date-specification.ts';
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

function evaluateAttribute(expression: AttributeExpression, context: RuleContext): boolean {
  const actual = context.nodeAttributes?.get(withSubmatches(expression.attribute, context.submatches));
  if (expression.operation === 'defined') return expression.value === undefined && actual !== undefined;
  if (expression.operation === 'not_defined') return expression.value === undefined && actual === undefined;
  if (expression.value === undefined) return false;
  const reference = referenceValue(expression.value, expression.valueSource, context);
  const isOrder = expression.operation !== 'eq' && expression.operation !== 'ne';
  if (isOrder && (actual === undefined || reference === undefined)) return false;
  const type = expression.valueType ?? (isOrder ? numberType(actual, reference) : 'string');
  const order = compareValues(actual, reference, type);
  switch (expression.operation) {
    case 'eq':
      return order === 0;
    case 'ne':
      return order !== 0;
    case 'lt':
      return order < 0;
    case 'lte':
      return order <= 0;
    case 'gt':
      return order > 0;
    case 'gte':
      return order >= 0;
  }
}

const numberType = (...values: readonly (string | undefined)[]): ValueType =>
  values.some((value) => value?.includes('.')) ? 'number' : 'integer';

const withSubmatches = (name: string, submatches: RuleContext['submatches']): string =>
  submatches === undefined ? name : name.replace(/%(\d)/g, (_, digit: string) => submatches[Number(digit)] ?? '');

function referenceValue(
  value: string,
  source: AttributeExpression['valueSource'],
  context: RuleContext,
): string | undefined {
  if (source === 'param') return context.parameters?.get(value);
  return source === 'meta' ? context.meta?.get(value) : value;
}

function evaluateDate(expression: DateExpression, context: RuleContext): boolean {
  const zone = context.timeZone ?? 'UTC';
  const point = (text: string | undefined): number | undefined =>
    text === undefined ? undefined : parseDateTime(text, zone);
  const start = point(expression.start);
  if (expression.start !== undefined && start === undefined) return false;
  const writtenEnd = point(expression.end);
  if (expression.end !== undefined && writtenEnd === undefined) return false;

  switch (expression.operation) {
    case 'date_spec': {
      if (expression.dateSpec === undefined) return false;
      const { holds, changeAt } = evaluateSpecification(expression.dateSpec, context.now, zone);
      if (changeAt < Infinity) context.noteChange?.(changeAt);
      return holds;
    }
    case 'gt':
      return start !== undefined && isAfter(start, context);
    case 'lt':
      if (writtenEnd === undefined || context.now >= writtenEnd) return false;
      context.noteChange?.(writtenEnd);
      return true;
    case 'in_range': {
      if (start === undefined && writtenEnd === undefined) return false;
      const hasDuration = writtenEnd === undefined && expression.duration !== undefined;
      const lasting = hasDuration && start !== undefined ? addDuration(start, expression.duration, zone) : undefined;
      const end = hasDuration ? lasting : writtenEnd;
      if (hasDuration && end === undefined) return false;
      if (start !== undefined && context.now < start) {
        context.noteChange?.(start);
        return false;
      }
      if (end !== undefined && context.now > end) return false;
      if (end !== undefined) context.noteChange?.(end + 1);
      return true;
    }
  }
}

function isAfter(start: number, context: RuleContext): boolean {
  if (context.now > start) return true;
  context.noteChange?.(start + 1);
  return false;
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
