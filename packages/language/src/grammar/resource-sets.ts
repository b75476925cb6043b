/** The syntax of the resources in a constraint: a plain list, or resource sets with brackets and options. */
import type { ResourceSet } from '@systole/cib';
import type { Word } from '../text/words.ts';
import { idsOf, resourceKinds } from './candidates.ts';
import { compact } from '../model/compact.ts';
import {
  after,
  choice,
  type Input,
  map,
  optional,
  repeated,
  sequence,
  splitting,
  type Syntax,
  terminal,
} from './syntax.ts';
import { asBoolean, asOneOf, asRole, type Convert, keyword, matching, mistake, settingOf } from './terminals.ts';

/** What may follow a resource and a colon. */
interface Qualifier {
  readonly label: string;
  readonly usual: readonly string[];
  readonly convert: Convert<Pick<ResourceSet, 'role' | 'action'>>;
}

export const byRole: Qualifier = {
  label: 'ROLE',
  usual: ['Promoted'],
  convert: (text, input) => ({ role: asRole(text, input) }),
};

const asAction = asOneOf('the action', ['start', 'stop', 'promote', 'demote']);

export const byAction: Qualifier = {
  label: 'ACTION',
  usual: ['start', 'promote'],
  convert: (text, input) => ({ action: asAction(text.toLowerCase(), input) }),
};

interface Member extends Pick<ResourceSet, 'role' | 'action'> {
  readonly name: string;
  readonly instance?: string;
  readonly position: number;
}

type Options = Pick<ResourceSet, 'sequential' | 'requireAll'>;

/** The words in one pair of brackets, or between two pairs. An opening bracket counts as the options that it implies. */
type Run = readonly (Member | Options)[];

const isMember = (entry: Member | Options): entry is Member => 'name' in entry;

const member = ({ label, usual, convert }: Qualifier, punctuation: readonly string[]): Syntax<Member> =>
  terminal(
    {
      label: `RESOURCE[:${label}]`,
      candidates: idsOf(resourceKinds, (id) => [id, ...usual.map((each) => `${id}:${each}`)]),
    },
    (text, input) => {
      const [, name, suffix] = /^([^:=]+)(?::([^:=]+))?$/.exec(text) ?? [];
      if (name === undefined || punctuation.includes(text)) return undefined;
      const { position } = input;
      if (suffix === undefined) return { name, position };
      return /^\d+$/.test(suffix)
        ? { name, position, instance: suffix }
        : { name, position, ...convert(suffix, input) };
    },
  );

const option = (name: string, field: keyof Options): Syntax<Options> =>
  matching(settingOf(name, ['true', 'false']), new RegExp(`^${name}=([^=]*)`), (text, input) => ({
    [field]: asBoolean(text, input),
  }));

/** Changes no option, but turns a plain list into a set. */
const marker: Options = {};

/** `body` and the bracket that closes the preceding word. */
function closedBy<T>(close: string, body: Syntax<T>): Syntax<T> {
  return map(
    sequence(body, optional(keyword(close, { label: `"${close}"`, words: [close] }))),
    ([value, end], input, start) => {
      if (end !== undefined) return value;
      if (input.words.slice(input.position).some(({ text }) => /^[)\]}]$/.test(text))) input.mismatch(input.expected);
      return input.reject(`"${input.words[start - 1]?.text}" is never closed`, start - 1);
    },
  );
}

function runs(qualifier: Qualifier, ...terminators: readonly string[]): Syntax<Run[]> {
  const entry = choice<Member | Options>(
    matching({}, /^_rsc_set_$/, () => marker),
    member(qualifier, ['(', ')', '[', ']', ...terminators]),
    option('sequential', 'sequential'),
    option('require-all', 'requireAll'),
  );
  const inside = repeated(
    choice(
      entry,
      mistake(/^[([]$/, () => 'resource sets cannot be nested'),
    ),
  );
  const bracketed = (open: string, close: string, implied: Options): Syntax<Run> =>
    map(after(keyword(open, {}), closedBy(close, inside)), (entries, input, start) =>
      entries.some(isMember) ? [implied, ...entries] : input.reject('this set is empty', start),
    );
  return repeated(
    choice<Run>(
      repeated(entry, 1),
      bracketed('(', ')', { sequential: false }),
      bracketed('[', ']', { sequential: false, requireAll: false }),
      mistake(/^[)\]]$/, (text) => `unmatched "${text}"`),
    ),
    1,
  );
}

/**
 * A set has one role or action, so a run is divided wherever that changes. An option applies from the set in which it
 * is written to the end of the run.
 */
function setsOf(run: Run, input: Input): readonly ResourceSet[] {
  const parts: { readonly first: Member; readonly members: string[]; options: Options }[] = [];
  let options: Options = {};
  for (const entry of run) {
    const part = parts.at(-1);
    if (!isMember(entry)) {
      options = { ...options, ...entry };
      if (part !== undefined) part.options = options;
    } else if (entry.instance !== undefined)
      input.reject('a resource set cannot refer to a single clone instance', entry.position);
    else if (part !== undefined && part.first.role === entry.role && part.first.action === entry.action)
      part.members.push(entry.name);
    else parts.push({ first: entry, members: [entry.name], options });
  }
  return parts.map(({ first: { role, action }, members, options: { sequential, requireAll } }) =>
    compact<ResourceSet>({
      members,
      sequential: unlessTrue(sequential),
      requireAll: unlessTrue(requireAll),
      role,
      action,
    }),
  );
}

const unlessTrue = (value: boolean | undefined): false | undefined => (value === false ? false : undefined);

const pieces = (word: Word, separator: RegExp): readonly Word[] =>
  word.text
    .split(separator)
    .filter((text) => text !== '')
    .map((text) => ({ ...word, text }));

/** The value of a constraint's own setting may contain brackets. */
const hasBrackets = ({ text }: Word): boolean => /[()[\]]/.test(text) && !/^node-attribute=/i.test(text);

const splitBrackets = (words: readonly Word[]): readonly Word[] =>
  words.some(hasBrackets) ? words.flatMap((word) => (hasBrackets(word) ? pieces(word, /([()[\]])/) : word)) : words;

/** Separates only the outer braces, because a later word such as `param{name}` has its own. */
function splitBraces(words: readonly Word[]): readonly Word[] {
  if (words[0]?.text.startsWith('{') !== true) return words;
  const opened = [...pieces(words[0], /^(\{)/), ...words.slice(1)];
  const closing = opened.findIndex(({ text }) => text.endsWith('}'));
  return opened.flatMap((word, index) => (index <= closing ? pieces(word, /(\})$/) : word));
}

interface ResourceList {
  /** Empty if there are sets. */
  readonly plain: readonly Member[];
  readonly sets?: readonly ResourceSet[];
}

/** Exactly `count` resources without brackets or options are the plain form of a constraint. */
export const resourceList = (qualifier: Qualifier, count: 1 | 2): Syntax<ResourceList> =>
  map(splitting(splitBrackets, runs(qualifier)), (found, input, start) => {
    const [first = []] = found;
    if (found.length === 1 && first.length === count && first.every(isMember)) return { plain: first };
    const sets = found.flatMap((run) => setsOf(run, input));
    const written = input.words.slice(start, input.position).filter(({ text }) => !text.includes('='));
    if (sets.length === 0 || written.length < count)
      input.mismatch([{ label: count === 1 ? 'a resource' : 'at least two resources' }]);
    return { plain: [], sets };
  });

/** `{ SETS }` */
export const bracedSets = map(
  splitting(splitBraces, after(keyword('{', { label: '{ resources }' }), closedBy('}', runs(byRole, '}')))),
  (found, input) => found.flatMap((run) => setsOf(run, input)),
);
