/** Prints attribute sets, pairs and rules. */
import {
  type AttributeSet,
  type DateExpression,
  type Expression,
  formatScore,
  INFINITY,
  type Pair,
  type Rule,
} from '@systole/cib';
import { pairText, quote } from '../text/quote.ts';

/** IDs that are referred to elsewhere and must therefore be printed. */
export type Referenced = ReadonlySet<string>;

export const infinity = (score: number): string => formatScore(score).replace('INFINITY', 'inf');

export const words = (...parts: readonly (string | undefined)[]): string =>
  parts.filter((part) => part !== undefined && part !== '').join(' ');

export const descriptionLine = (value: { readonly description?: string }): readonly string[] =>
  value.description === undefined ? [] : [pairText('description', value.description)];

export const setLines = (word: string, sets: readonly AttributeSet[], referenced: Referenced): readonly string[] =>
  sets.map((set) => words(word, setText(set, referenced)));

function setText(set: AttributeSet, referenced: Referenced): string {
  if (set.idRef !== undefined) return `$id-ref=${set.idRef}`;
  const { id, score, rule } = set;
  return words(
    id !== undefined && referenced.has(id) ? `$id=${id}` : undefined,
    score === undefined ? undefined : `${infinity(score)}:`,
    rule === undefined ? undefined : ruleText(rule, referenced),
    ...set.pairs.map((pair) => onePair(pair, referenced)),
  );
}

export function onePair({ id, idRef, name, value }: Pair, referenced: Referenced): string {
  if (idRef !== undefined) return `@${joinedByColon(idRef, name)}`;
  if (value === undefined) return name ?? '';
  return joinedByColon(id !== undefined && referenced.has(id) ? `$${id}` : undefined, pairText(name ?? '', value));
}

const joinedByColon = (...parts: readonly (string | undefined)[]): string =>
  parts.filter((part) => part !== undefined).join(':');

export function ruleText(rule: Rule, referenced: Referenced): string {
  const { id, idRef, role, score = INFINITY, booleanOp = 'and' } = rule;
  if (idRef !== undefined) return `rule $id-ref=${idRef}`;
  const weight = rule.scoreAttribute ?? (score < INFINITY ? infinity(score) : undefined);
  return words(
    'rule',
    id !== undefined && referenced.has(id) ? `$id=${id}` : undefined,
    role === undefined ? undefined : `$role=${role}`,
    weight === undefined ? undefined : `${weight}:`,
    rule.expressions.map(conditionText).join(` ${booleanOp} `),
  );
}

/** A condition that has no syntax becomes a placeholder, which fails the round-trip check. */
function conditionText(expression: Expression): string {
  if (expression.type === 'date') return `date ${dateForms[expression.operation](expression)}`;
  if (expression.type !== 'attribute') return `<${expression.type}>`;
  const { attribute, operation, value = '', valueType, valueSource = 'literal' } = expression;
  if (operation === 'defined' || operation === 'not_defined') return `${operation} ${attribute}`;
  const operand = valueSource === 'literal' ? value : `${valueSource}{${value}}`;
  return words(attribute, joinedByColon(valueType, operation), quote(operand));
}

const dateForms: Readonly<Record<DateExpression['operation'], (date: DateExpression) => string>> = {
  lt: ({ end = '' }) => `lt ${quote(end)}`,
  gt: ({ start = '' }) => `gt ${quote(start)}`,
  in_range: ({ start, end, duration }) => words('in', ...dateFields({ start, end, ...duration })),
  date_spec: ({ dateSpec = {} }) => words('spec', ...dateFields(dateSpec)),
};

const dateFields = (fields: Readonly<Record<string, string | undefined>>): readonly string[] =>
  Object.entries(fields).flatMap(([name, value]) =>
    name === 'id' || value === undefined ? [] : pairText(name, value),
  );
