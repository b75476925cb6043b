/** Translates the `pcs constraint` commands that create constraints. */
import { quote } from '@systole/language/text/quote';
import { isPair, isScore, line, sections, splitPair, takePairs, type Translation } from './arguments.ts';

const roles: ReadonlyMap<string, string> = new Map([
  ['promoted', 'Promoted'],
  ['master', 'Promoted'],
  ['unpromoted', 'Unpromoted'],
  ['slave', 'Unpromoted'],
  ['started', 'Started'],
  ['stopped', 'Stopped'],
]);

export const roleName = (word: string): string => roles.get(word.toLowerCase()) ?? word;

export function translateConstraint([kind, ...words]: readonly string[]): Translation {
  const [first, ...rest] = words;
  if (kind === 'location') return first === 'add' ? nodeLocation(rest) : location(words);
  if (first === 'set') return setConstraint(kind, words);
  if (kind === 'order') return order(words);
  if (first !== 'add') return undefined;
  return kind === 'colocation' ? colocation(rest) : kind === 'ticket' ? ticket(rest) : undefined;
}

const setting = (values: Readonly<Record<string, string>>, name: string): string | undefined =>
  values[name] === undefined ? undefined : `${name}=${quote(values[name])}`;

/** A location names a resource as `ID`, `%ID`, `resource%ID` or `regexp%PATTERN`. */
function subjectOf(word: string): { readonly subject: string; readonly name: string } {
  const pattern = /^regexp%(.+)$/.exec(word)?.[1];
  if (pattern !== undefined)
    return { subject: quote(`/${pattern}/`), name: `matching-${pattern.replaceAll(/\W/g, '')}` };
  const name = word.replace(/^(?:resource)?%/, '');
  return { subject: name, name };
}

function location([resource = '', verb, ...words]: readonly string[]): Translation {
  const { subject, name } = subjectOf(resource);
  if (verb === 'rule') return ruleLocation(subject, name, words);
  if ((verb !== 'prefers' && verb !== 'avoids') || words.length === 0) return undefined;
  return words.map(splitPair).map(([node, given]) => {
    const score = (given || 'INFINITY').replace(/^\+/, '');
    const signed = verb === 'avoids' ? `-${score}`.replace('--', '') : score;
    return `configure location ${name}-${verb}-${node} ${subject} ${signed}: ${node}`;
  });
}

function nodeLocation(words: readonly string[]): Translation {
  const { values, rest } = takePairs(words, 'resource-discovery', 'score');
  const [id, resource = '', node, score = values['score'], ...extra] = rest;
  if (node === undefined || score === undefined || extra.length > 0) return undefined;
  const discovery = setting(values, 'resource-discovery');
  return [line('configure location', id, subjectOf(resource).subject, discovery, `${score}:`, node)];
}

function ruleLocation(subject: string, name: string, words: readonly string[]): Translation {
  const { values, rest } = takePairs(
    words,
    'id',
    'constraint-id',
    'resource-discovery',
    'role',
    'score',
    'score-attribute',
  );
  // `pcs` 0.12 takes the expression as one argument.
  const expression = rest
    .flatMap((word) => (rest.length === 1 ? word.trim().split(/\s+/) : word))
    .map(quoteOperand)
    .join(' ');
  // A rule in this shell has one operator, and no nested expressions.
  if (expression === '' || /[()]| and .* or | or .* and /.test(expression)) return undefined;
  const { 'constraint-id': id = `${name}-rule`, role, score = values['score-attribute'] ?? 'INFINITY' } = values;
  const translated = expression
    .replaceAll(/ (lt|gt|lte|gte|eq|ne) (string|integer|number|version) (?!and |or )/g, ' $2:$1 ')
    .replaceAll(/date in_range (\S+) to duration /g, 'date in start=$1 ')
    .replaceAll(/date in_range (\S+) to (\S+)/g, 'date in start=$1 end=$2')
    .replaceAll('date-spec ', 'date spec ');
  const discovery = setting(values, 'resource-discovery');
  return [
    line(
      'configure location',
      id,
      subject,
      discovery,
      'rule',
      role && `$role=${roleName(role)}`,
      `${score}:`,
      translated,
    ),
  ];
}

const quoteOperand = (word: string): string => (/^#[\w-]+$/.test(word) ? word : quote(word));

/** `[QUALIFIER] RESOURCE`, as `RESOURCE[:QUALIFIER]`. */
function operand(words: readonly string[]): { readonly name: string; readonly text: string } | undefined {
  const [name, qualifier, ...extra] = words.toReversed();
  if (name === undefined || extra.length > 0 || words.some(isPair)) return undefined;
  return { name, text: qualifier === undefined ? name : `${name}:${roleName(qualifier)}` };
}

/** The operands on both sides of a keyword. */
function operands(words: readonly string[], keyword: string) {
  const at = words.indexOf(keyword);
  return at < 0 ? [] : [operand(words.slice(0, at)), operand(words.slice(at + 1))];
}

function colocation(words: readonly string[]): Translation {
  const { values, rest } = takePairs(words, 'id', 'score', 'node-attribute', 'rsc-role', 'with-rsc-role');
  const [dependent, primary] = operands(
    rest.filter((word) => !isScore(word)),
    'with',
  );
  if (dependent === undefined || primary === undefined) return undefined;
  const { id = `${dependent.name}-with-${primary.name}`, score = rest.find(isScore) ?? 'INFINITY' } = values;
  const inRole = ({ name, text }: typeof primary, role?: string): string =>
    role === undefined ? text : `${name}:${roleName(role)}`;
  const pair = [inRole(dependent, values['rsc-role']), inRole(primary, values['with-rsc-role'])];
  return [line('configure colocation', id, `${score}:`, pair, setting(values, 'node-attribute'))];
}

function order(words: readonly string[]): Translation {
  const { values, rest } = takePairs(words, 'id', 'kind', 'score', 'symmetrical');
  const [first, then] = operands(rest, 'then');
  if (first === undefined || then === undefined) return undefined;
  const { id = `${first.name}-then-${then.name}`, kind = values['score'] ?? 'Mandatory' } = values;
  return [line('configure order', id, `${kind}:`, first.text, then.text, setting(values, 'symmetrical'))];
}

function ticket(words: readonly string[]): Translation {
  const { values, rest } = takePairs(words, 'id', 'loss-policy');
  const [name, ...others] = rest;
  const resource = operand(others);
  if (resource === undefined) return undefined;
  const { id = `${resource.name}-needs-${name}` } = values;
  return [line('configure rsc_ticket', id, `${name}:`, resource.text, setting(values, 'loss-policy'))];
}

/** For each kind of constraint: its statement, the option before the colon and its default, and the trailing option. */
const setForms: ReadonlyMap<string, { statement: string; leading: string; usual?: string; trailing: string }> = new Map(
  [
    ['order', { statement: 'order', leading: 'kind', usual: 'Mandatory', trailing: 'symmetrical' }],
    ['colocation', { statement: 'colocation', leading: 'score', usual: 'INFINITY', trailing: 'node-attribute' }],
    ['ticket', { statement: 'rsc_ticket', leading: 'ticket', trailing: 'loss-policy' }],
  ],
);

function setConstraint(kind: string | undefined, words: readonly string[]): Translation {
  const form = setForms.get(kind ?? '');
  if (form === undefined) return undefined;
  const parts = sections(words, (word) => word === 'set' || word === 'setoptions');
  const wordsAfter = (keyword: string) => parts.filter(([first]) => first === keyword).map((part) => part.slice(1));
  const { values, rest } = takePairs(wordsAfter('setoptions').flat(), 'id', form.leading, form.trailing);
  const sets = wordsAfter('set').map((set, _index, all) => resourceSet(set, all.length === 1));
  const leading = values[form.leading] ?? form.usual;
  if (rest.length > 0 || leading === undefined || sets.includes(undefined)) return undefined;
  const { id = `${words[1]}-${kind}-set` } = values;
  return [line('configure', form.statement, id, `${leading}:`, ...sets, setting(values, form.trailing))];
}

function resourceSet(words: readonly string[], isAlone: boolean): string | undefined {
  const { values, rest: members } = takePairs(words, 'sequential', 'require-all', 'role', 'action');
  if (members.length === 0 || members.some(isPair)) return undefined;
  const { sequential = 'true', role: qualifier = values['action'] } = values;
  const names = members.map((name) => (qualifier === undefined ? name : `${name}:${roleName(qualifier)}`));
  const requireAll = setting(values, 'require-all');
  // Without brackets, two resources would be the plain form, in which a colocation has the opposite direction.
  if (isAlone && sequential === 'true' && requireAll === undefined && names.length > 2) return line(names);
  return line('(', names, sequential !== 'false' && `sequential=${sequential}`, requireAll, ')');
}
