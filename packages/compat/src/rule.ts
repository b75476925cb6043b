/** `crm_rule --check`: whether a date rule is in effect. `pcs` uses the exit status to hide expired constraints. */
import {
  type DateExpression,
  evaluateRule,
  parseDateTime,
  references,
  type Rule,
  type RuleContext,
} from '@systole/cib';
import { type CommandContext, type CommandOutput, exitCodes, failure } from './call/command-context.ts';
import { cibFromText, inputText } from './call/input-cib.ts';
import { type Call, defineProgram } from './call/program.ts';
import { element } from './call/result-xml.ts';

const options = {
  check: ['flag', '-c', '--check'],
  rule: ['value', '-r', '--rule'],
  date: ['value', '-d', '--date'],
  xmlText: ['value', '-X', '--xml-text'],
} as const;

type Verdict = readonly [code: number, text: string];

const inEffect: Verdict = [exitCodes.ok, 'is still in effect'];
const satisfied: Verdict = [exitCodes.ok, 'satisfies conditions'];
const expired: Verdict = [110, 'is expired'];
const notYet: Verdict = [111, 'has not yet taken effect'];
const unsatisfied: Verdict = [113, 'does not satisfy conditions'];
const indeterminate = 112;

function run(call: Call<keyof typeof options>, context: CommandContext): CommandOutput {
  const { args } = call;
  const [date, xml] = [args.value('date'), args.value('xmlText')];
  if (!args.has('check')) return failure(exitCodes.usage, 'no operation given; use --check');
  const ids = args.values('rule');
  if (ids.length === 0) return failure(exitCodes.usage, '--check requires --rule');
  const { timeZone } = context;
  const now = date === undefined ? Math.floor(context.wall / 1000) : parseDateTime(date, timeZone);
  if (now === undefined) return failure(exitCodes.unreadable, `"${date}" is not an ISO 8601 date`);
  const text = xml === '-' ? inputText('-', context) : xml;
  if (typeof text === 'object') return text;
  const cib = cibFromText(text, context, exitCodes.unreadable);
  if ('code' in cib) return cib;

  const { configuration } = cib;
  const ruleContext = { now, timeZone, references: references(configuration) };
  const results = ids.map((id) => ({ id, ...check(id, ruleContext) }));
  return {
    code: results.findLast(({ code }) => code !== exitCodes.ok)?.code ?? exitCodes.ok,
    out: results.flatMap(({ id, verdict }) => (verdict === undefined ? [] : [`Rule ${id} ${verdict}`])),
    errors: results.flatMap(({ id, problem }) =>
      problem === undefined ? [] : [`cannot check rule ${id}: ${problem}`],
    ),
    xml: results.map(({ id, code }) => element('rule-check', { 'rule-id': id, rc: String(code) })),
  };
}

/** A specification without years recurs forever, so it has no beginning or end to report. */
const isBounded = ({ operation, dateSpec }: DateExpression): boolean =>
  operation !== 'date_spec' || dateSpec?.['years'] !== undefined;

const problems = {
  unknown: { code: exitCodes.noSuch, problem: 'it does not exist' },
  unsupported: {
    code: exitCodes.unsupported,
    problem: 'it must contain exactly one date expression, and a date_spec must include years',
  },
  invalid: { code: indeterminate, problem: 'its date expression is incomplete or invalid' },
} as const;

function check(
  id: string,
  context: RuleContext,
): { readonly code: number; readonly verdict?: string; readonly problem?: string } {
  const rule = context.references.rule(id);
  if (rule === undefined) return problems.unknown;
  const dates = dateExpressions(rule);
  const date = dates.length === 1 ? dates.find(isBounded) : undefined;
  if (date === undefined) return problems.unsupported;
  const verdict = verdictOf(date, context);
  return verdict === undefined ? problems.invalid : { code: verdict[0], verdict: verdict[1] };
}

const dateExpressions = ({ expressions }: Rule): readonly DateExpression[] =>
  expressions.flatMap((expression) => {
    if (expression.type === 'rule') return dateExpressions(expression.rule);
    return expression.type === 'date' ? [expression] : [];
  });

function verdictOf(date: DateExpression, context: RuleContext): Verdict | undefined {
  const holds = (expression: DateExpression, now = context.now): boolean =>
    evaluateRule({ expressions: [expression] }, { ...context, now });
  if (date.operation === 'date_spec') {
    if (holds(date)) return satisfied;
    // Only the years decide whether the rule will ever hold again.
    const years = (date.dateSpec?.['years']?.match(/\d+/g) ?? []).map(Number);
    if (holds({ ...date, dateSpec: { years: date.dateSpec?.['years'] ?? '' } })) return unsatisfied;
    return holds({ ...date, dateSpec: { years: `${Math.max(...years)}-` } }) ? expired : notYet;
  }
  if (holds(date)) return inEffect;
  const [start, end] = [date.start, date.end].map((text) =>
    text === undefined ? undefined : parseDateTime(text, context.timeZone ?? 'UTC'),
  );
  // A valid expression holds just inside one of its bounds.
  const bounds = [start, start === undefined ? undefined : start + 1, end === undefined ? undefined : end - 1];
  const inside = bounds.find((time) => time !== undefined && holds(date, time));
  return inside === undefined ? undefined : inside > context.now ? notYet : expired;
}

export const crmRule = defineProgram({ options, formats: ['xml'], run });
