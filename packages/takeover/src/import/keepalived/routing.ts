/** Translates virtual routes and rules into the arguments of `ip route add` and `ip rule add`. */
import { isIP } from 'node:net';
import type { Directive } from './syntax.ts';

/** Returns no item if the agent would reject the text. */
function checked(source: Directive, kind: 'route' | 'rule', text: string): readonly string[] {
  if (/^\w[\w .:/@-]*$|^::[\w .:/@-]*$/.test(text) && !/\b(?:track_group|inet6?)\b/.test(text)) return [text];
  source.report.add(
    'lost',
    source,
    `this ${kind} cannot be translated; add it to the parameter ${kind}s, written as for "ip ${kind} add"`,
  );
  return [];
}

const textOf = ({ words }: Directive): string => words.filter((word) => word !== 'no_track').join(' ');

export function readRoute(source: Directive): readonly string[] {
  // `ip` accepts these abbreviations, but keepalived does not.
  const unknown = source.args.find((word) => /^(?:proto|prio|tab|tabl|metr)$/.test(word));
  if (unknown !== undefined) {
    source.report.add('known', source, `this route is ignored, as in keepalived: "${unknown}" is not an option`);
    return [];
  }
  // keepalived accepts "src ADDRESS [to] PREFIX", "gw" for "via", and "via A or B" for two next hops.
  const text = textOf(source)
    .replace(/^src (\S+) (?:to )?(.*)$/, '$2 src $1')
    .replace(/^to /, '')
    .replace(/\bgw /, 'via ')
    .replace(/^default6\b/, '::/0')
    .replace(/ via (\S+) or (\S+)(.*)$/, '$3 nexthop via $1 nexthop via $2');
  // It replaces the protocol of a tracked route with its own.
  return checked(source, 'route', source.args.includes('no_track') ? text : text.replace(/ protocol \S+/, ''));
}

const prefix = (word: string): boolean => word === 'all' || word === 'default' || isIP(word.split('/')[0] ?? '') !== 0;
const any = (): boolean => true;

/** The options of a rule that take a value, with its test. */
const ruleOptions: ReadonlyMap<string, (value: string) => boolean> = new Map([
  ['from', prefix],
  ['to', prefix],
  ...`preference order priority tos dsfield fwmark realms suppress_prefixlength sup_pl suppress_ifgroup sup_group dev iif oif
    tunnel-id uidrange protocol ipproto sport dport table lookup goto type track_group`
    .split(/\s+/)
    .map((name) => [name, any] as const),
]);
const ruleActions = /^(?:table|lookup|goto|type|nop|blackhole|prohibit|unreachable|l3mdev)$/;

/** Why keepalived would ignore the rule. */
function ruleProblem({ words }: Directive): string | undefined {
  for (let index = 0; index < words.length; index += 1) {
    const word = words[index] ?? '';
    const test = ruleOptions.get(word);
    if (test !== undefined) {
      index += 1;
      if (index === words.length || !test(words[index] ?? '')) return `"${word}" has no valid value`;
    } else if (!ruleActions.test(word) && !/^(?:not|inet6?|no_track)$/.test(word)) return `"${word}" is not an option`;
  }
  return words.some((word) => ruleActions.test(word)) ? undefined : 'it has no table or other action';
}

const hasPriority = ({ words }: Directive): boolean =>
  words.some((word) => /^(?:preference|order|priority)$/.test(word));
const isVersion6 = ({ words }: Directive): boolean => words.some((word) => word === 'inet6' || /:.*:/.test(word));

/** keepalived numbers the rules without a priority downwards from this, in the order of the file. */
const firstRulePriority = 16_384;

export function readRule(source: Directive, root: Directive): readonly string[] {
  const problem = ruleProblem(source);
  if (problem !== undefined) {
    source.report.add('known', source, `this rule is ignored, as in keepalived: ${problem}`);
    return [];
  }
  if (hasPriority(source)) return checked(source, 'rule', textOf(source));
  const numbered = root.children
    .flatMap((block) => (block.keyword === 'vrrp_instance' ? block.children : [block]))
    .flatMap(({ keyword, children }) => (keyword === 'virtual_rules' || keyword === 'static_rules' ? children : []))
    .filter((rule) => ruleProblem(rule) === undefined && !hasPriority(rule) && isVersion6(rule) === isVersion6(source));
  return checked(source, 'rule', `${textOf(source)} priority ${firstRulePriority - numbered.indexOf(source)}`);
}
