/** The mistakes that can be planted in TypeScript. Messages and invariants are left alone. */
import { type ESTree, parseSync, Visitor } from 'rolldown/utils';
import type { Edit } from './mutant.ts';

const opposites = new Map(
  [
    ['===', '!=='],
    ['<', '>='],
    ['>', '<='],
    ['some', 'every'],
    ['min', 'max'],
  ].flatMap(([one = '', other = '']) => [[one, other] as const, [other, one] as const]),
);

const isInvariant = ({ callee }: ESTree.CallExpression): boolean =>
  callee.type === 'Identifier' && callee.name === 'invariant';

export function typescriptEdits(source: string): readonly Edit[] {
  const edits: Edit[] = [];
  const ignored: ESTree.Span[] = [];
  const textOf = ({ start, end }: ESTree.Span): string => source.slice(start, end);
  const replace = ({ start, end }: ESTree.Span, text: string | undefined): void => {
    if (text !== undefined && !source.slice(start, end).includes('\n')) edits.push({ start, end, text });
  };

  const { program, errors } = parseSync('source.ts', source);
  if (errors.length > 0) throw new SyntaxError(errors[0]?.message);
  new Visitor({
    IfStatement: ({ test }) => replace(test, 'false'),
    ConditionalExpression: ({ test }) => replace(test, `!(${textOf(test)})`),
    LogicalExpression: ({ operator, left, right }) => {
      if (operator === '??') return;
      for (const operand of [left, right])
        if (operand.type !== 'LogicalExpression') replace(operand, String(operator === '&&'));
    },
    BinaryExpression: ({ operator, left, right }) => {
      const start = source.indexOf(operator, left.end);
      if (start < right.start) replace({ start, end: start + operator.length }, opposites.get(operator));
    },
    UnaryExpression: ({ operator, start }) => replace({ start, end: start + 1 }, operator === '!' ? '' : undefined),
    ExpressionStatement: (statement) => {
      if (!textOf(statement).startsWith('super(') && !textOf(statement).startsWith('invariant('))
        replace(statement, ';');
    },
    CallExpression: (call) => {
      if (isInvariant(call)) ignored.push(call);
      else if (call.callee.type === 'MemberExpression')
        replace(call.callee.property, opposites.get(textOf(call.callee.property)));
    },
    TemplateLiteral: (template) => void ignored.push(template),
  }).visit(program);
  return edits.filter((edit) => !ignored.some(({ start, end }) => start <= edit.start && edit.end <= end));
}
