/** The syntax of rules: conditions on node attributes and dates. */
import { type DateExpression, dateUnits, type Expression, INFINITY, parseScore, type Rule } from '@systole/cib';
import { compact } from '../model/compact.ts';
import { after, choice, located, map, optional, repeated, sequence, type Syntax, terminal } from './syntax.ts';
import {
  anyWord,
  compound,
  idReference,
  keyword,
  keywords,
  ownId,
  roleSetting,
  usualScores,
  withColon,
  withoutScoreName,
} from './terminals.ts';
import { readAttributeName } from '../text/tokens.ts';

type Comparison = Extract<Expression, { type: 'attribute' }>;

const attributeName = terminal({ label: 'a node attribute', words: ['#uname'] }, readAttributeName);

const operators = ['lt', 'gt', 'lte', 'gte', 'eq', 'ne'] as const;
const valueTypes = ['string', 'integer', 'number', 'version'] as const;

/** `[TYPE:]OPERATOR` */
const operatorSpellings = new Map<string, Pick<Comparison, 'operation' | 'valueType'>>(
  operators.flatMap((operation) => [
    [operation, { operation }] as const,
    ...valueTypes.map((valueType) => [`${valueType}:${operation}`, { operation, valueType }] as const),
  ]),
);

const comparison = map(
  sequence(
    attributeName,
    terminal({ label: 'a comparison (lt, gt, lte, gte, eq or ne)', words: operators }, (text) =>
      operatorSpellings.get(text.toLowerCase()),
    ),
    choice(
      compound({}, /^(literal|param|meta)\{(.+)\}$/),
      terminal({ label: 'a value to compare with' }, (text) => [undefined, text]),
    ),
  ),
  ([attribute, { operation, valueType }, [source, value]]) =>
    compact<Comparison>({
      type: 'attribute',
      attribute,
      operation,
      value,
      valueType,
      valueSource: source as Comparison['valueSource'],
    }),
);

const presence = map(
  sequence(keywords('defined', 'not_defined'), attributeName),
  ([operation, attribute]): Comparison => ({ type: 'attribute', attribute, operation }),
);

/** Any other name ends the rule, and begins the pairs that it applies to. crmsh's manual has the spelling `yearsdays`. */
function dateFields(label: string, names: readonly string[]): Syntax<Record<string, string>> {
  const pattern = new RegExp(`^(${names.join('|')}|yearsdays)=(.+)$`, 's');
  const field = compound({ label, words: names.map((name) => `${name}=`) }, pattern);
  return map(repeated(field, 1), (fields) =>
    Object.fromEntries(fields.map(([name = '', value = '']) => [name, value])),
  );
}

const dateRange = map(dateFields('start=DATE', ['start', 'end', ...dateUnits]), ({ start, end, ...amounts }, input) => {
  const duration = Object.keys(amounts).length === 0 ? undefined : amounts;
  if ((end ?? start) === undefined) input.mismatch([{ label: 'start=DATE' }]);
  if ((end ?? duration) === undefined) input.mismatch([{ label: 'end=DATE, or a duration such as months=2' }]);
  return compact<DateExpression>({ type: 'date', operation: 'in_range', start, end, duration });
});

const date = anyWord({ label: 'a date, such as 2026-07-01' });
const dateSpecification = dateFields('a date specification such as hours=9-17 or weekdays=1-5', dateUnits);

const dateCondition = choice<DateExpression>(
  map(after(keyword('lt'), date), (end) => ({ type: 'date', operation: 'lt', end })),
  map(after(keyword('gt'), date), (start) => ({ type: 'date', operation: 'gt', start })),
  after(choice(keyword('in'), keyword('in_range', {})), dateRange),
  map(after(choice(keyword('spec'), keyword('date_spec', {})), dateSpecification), (dateSpec) => ({
    type: 'date',
    operation: 'date_spec',
    dateSpec,
  })),
);

const condition = choice<Expression>(presence, after(keyword('date'), dateCondition), comparison);

const ruleScore = withColon({ words: usualScores }, (text, input): Pick<Rule, 'score' | 'scoreAttribute'> => {
  const score = parseScore(withoutScoreName(text));
  if (score !== undefined) return { score };
  return /^[+-]?\d/.test(text)
    ? input.reject(`"${text}" is neither a score nor a node attribute`)
    : { scoreAttribute: text };
});

const ruleBody = map(
  sequence(
    optional(ownId()),
    optional(roleSetting),
    optional(ruleScore),
    condition,
    repeated(sequence(located(keywords('and', 'or')), condition)),
  ),
  ([id, role, score, first, others], input) => {
    const connective = others[0]?.[0].value;
    for (const [{ value, position }] of others)
      if (value !== connective)
        input.reject('"and" and "or" cannot be mixed in one rule; use separate rules', position);
    return compact<Rule>({
      id,
      role,
      score: score === undefined ? INFINITY : score.score,
      scoreAttribute: score?.scoreAttribute,
      booleanOp: connective === 'or' ? 'or' : undefined,
      expressions: [first, ...others.map(([, expression]) => expression)],
    });
  },
);

export const ruleClause = after(
  keyword('rule'),
  choice<Rule>(
    map(sequence(idReference(), optional(roleSetting)), ([idRef, role]) =>
      compact<Rule>({ idRef, role, expressions: [] }),
    ),
    ruleBody,
  ),
);
