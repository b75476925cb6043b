/** Translates the `pcs resource` and `pcs stonith` commands that create or edit resources. */
import { quote } from '@systole/language/text/quote';
import {
  type Arguments,
  formatPair,
  isPair,
  line,
  sections,
  splitPair,
  takePairs,
  type Translation,
} from './arguments.ts';
import { roleName } from './constraints.ts';

const isCloneKeyword = (word: string): boolean => /^(?:clone|promotable|master)$/.test(word);

/** `create ID AGENT NAME=VALUE … [op …] [meta …] [clone|promotable …]` */
export function createResource({ words: [id, agent, ...rest], options }: Arguments, isFencing: boolean): Translation {
  const isKnown = (name: string): boolean => /^--(?:group|before|after|disabled|clone|master)$/.test(name);
  if (id === undefined || agent === undefined || ![...options.keys()].every(isKnown)) return undefined;
  const [own = [], ...clones] = sections(rest, isCloneKeyword);
  const [parameters = [], ...parts] = sections(own, (word) => word === 'op' || word === 'meta');
  const wordsAfter = (keyword: string) => parts.filter(([first]) => first === keyword).flatMap((part) => part.slice(1));
  const meta = [...wordsAfter('meta'), ...(options.has('--disabled') ? ['target-role=Stopped'] : [])];
  if (![...parameters, ...meta].every(isPair)) return undefined;
  const primitive = line(
    'configure primitive',
    id,
    isFencing ? `stonith:${agent}` : agent,
    pairsAfter('params', parameters),
    operationsOf(wordsAfter('op')).map(([name, ...pairs]) => line('op', name, pairs.map(formatPair))),
    pairsAfter('meta', meta),
  );
  const group = options.get('--group');
  const flag = ['clone', 'master'].find((kind) => options.has(`--${kind}`));
  const [kind = flag, ...cloneWords] = clones.flat();
  const parent = kind === undefined ? [] : createClone(kind, [id, ...cloneWords]);
  const membership = group === undefined ? [] : addToGroup({ words: [group, id], options });
  return parent && membership && [primitive, ...parent, ...membership];
}

const pairsAfter = (keyword: string, pairs: readonly string[]): readonly string[] =>
  pairs.length === 0 ? [] : [keyword, ...pairs.map(formatPair)];

/** In `pcs`, one "op" can introduce several operations. */
const operationsOf = (words: readonly string[]): readonly string[][] =>
  sections(words, (word) => !isPair(word)).filter((operation) => operation.length > 0);

/** `clone|promotable RESOURCE [ID] [meta] NAME=VALUE …` */
export function createClone(kind: string, [resource, ...words]: readonly string[]): Translation {
  const [id = `${resource}-clone`, ...extra] = words.filter((word) => word !== 'meta' && !isPair(word));
  if (resource === undefined || extra.length > 0) return undefined;
  const meta = [...(kind === 'clone' ? [] : ['promotable=true']), ...words.filter(isPair)];
  return [line('configure clone', id, resource, pairsAfter('meta', meta))];
}

/** `group add GROUP RESOURCE …`, which also creates the group. */
export function addToGroup({ words: [group, ...members], options }: Arguments): Translation {
  if (members.length === 0) return undefined;
  const side = ['before', 'after'].find((one) => options.has(`--${one}`));
  const add = (member: string): string => `configure modgroup ${group} add ${member}`;
  if (side === undefined)
    return [
      `configure group ${group} ${members.join(' ')}  # if ${group} exists: ${add(members.length === 1 ? line(members) : 'RESOURCE')}`,
    ];
  const ordered = side === 'after' ? members.toReversed() : members;
  return ordered.map((member) => line(add(member), side, options.get(`--${side}`)));
}

/** One command for each pair. In `pcs`, an empty value deletes the attribute. */
export function setAttributes(command: string, [subject, ...pairs]: readonly string[]): Translation {
  if (pairs.length === 0 || !pairs.every(isPair)) return undefined;
  return pairs
    .map(splitPair)
    .map(([name, value]) => line(command, subject, value === '' ? ['delete', name] : ['set', name, quote(value)]));
}

/** `update ID NAME=VALUE … [op …] [meta …]` */
export function updateResource([id = '', ...words]: readonly string[]): Translation {
  const [parameters = [], ...parts] = sections(words, (word) => word === 'op' || word === 'meta');
  const steps = [
    parameters.length === 0 ? [] : setAttributes('resource param', [id, ...parameters]),
    ...parts.flatMap(([keyword, ...rest]) =>
      keyword === 'meta'
        ? [setAttributes('resource meta', [id, ...rest])]
        : operationsOf(rest).map((operation) => setOperation(id, operation)),
    ),
  ];
  return words.length === 0 || steps.includes(undefined) ? undefined : steps.flatMap((step) => step ?? []);
}

function setOperation(id: string, [name, ...pairs]: readonly string[]): Translation {
  // An operation with a role is one of several monitors, which `configure set` can tell apart only by their old intervals.
  if (takePairs(pairs, 'role').values['role'] !== undefined) return [`configure edit ${id}`];
  return pairs.map(splitPair).map(([key, value]) => `configure set ${id}.${name}.${key} ${quote(value)}`);
}

/** `op add ID OPERATION NAME=VALUE …` */
export function addOperation([id, name, ...pairs]: readonly string[]): Translation {
  if (name === undefined) return undefined;
  const { values, rest } = takePairs(pairs, 'interval', 'timeout', 'role');
  const { interval, timeout, role } = values;
  if (name !== 'monitor' || interval === undefined)
    return [`configure edit ${id}  # add: ${line('op', name, pairs.map(formatPair))}`];
  return [
    `configure monitor ${id}${role === undefined ? '' : `:${roleName(role)}`} ${interval}${timeout === undefined ? '' : `:${timeout}`}`,
    ...rest.map(splitPair).map(([key, value]) => `configure set ${id}.monitor.${interval}.${key} ${quote(value)}`),
  ];
}
