/** The statements that edit the draft instead of defining an item. The session executes them. */
import type { Operation } from '@systole/cib';
import type { Place } from '../text/problem.ts';
import { fileNames, idsOf } from './candidates.ts';
import { compact } from '../model/compact.ts';
import { asDuration } from './operations.ts';
import { after, type Candidates, choice, map, optional, repeated, sequence, type Syntax } from './syntax.ts';
import { anyWord, asRole, compound, keyword, keywords, mistake } from './terminals.ts';

interface Argument {
  readonly text: string;
  readonly place: Place;
}

export type GroupChange =
  | { readonly type: 'remove'; readonly member: string }
  | { readonly type: 'before' | 'after'; readonly member: string; readonly beside?: string };

/** The source positions of `modgroup`'s arguments, for error messages. */
export interface ChangePlaces {
  readonly group?: Place | undefined;
  readonly member?: Place | undefined;
  readonly beside?: Place | undefined;
}

export type Edit =
  | { readonly type: 'delete'; readonly ids: readonly Argument[] }
  | { readonly type: 'rename'; readonly from: string; readonly to: string }
  | { readonly type: 'modgroup'; readonly group: string; readonly change: GroupChange; readonly places: ChangePlaces }
  | { readonly type: 'set'; readonly path: Argument; readonly value: string }
  | { readonly type: 'monitor'; readonly resource: Argument; readonly operation: Operation }
  | {
      readonly type: 'load';
      readonly isXml: boolean;
      readonly method: 'replace' | 'update' | 'push';
      readonly path: Argument;
      readonly mayPrune: boolean;
    }
  | { readonly type: 'filter'; readonly program: Argument; readonly selectors: readonly string[] }
  | { readonly type: 'erase' | 'eraseNodes' | 'commit' | 'refresh' };

const argument = (label: string, candidates: Candidates = () => []): Syntax<Argument> =>
  map(anyWord({ label, candidates }), (text, input, start) => ({ text, place: input.place(start) }));

export const remove = map(repeated(argument('the ids to delete', idsOf('all'))), (words, input): Edit => {
  const ids = words.filter(({ text }) => text !== '-f' && text !== '--force');
  return ids.length === 0 ? input.mismatch(input.expected) : { type: 'delete', ids };
});

export const rename = map(
  sequence(anyWord({ label: 'the id to rename', candidates: idsOf('all') }), anyWord({ label: 'the new id' })),
  ([from, to]): Edit => ({ type: 'rename', from, to }),
);

const groupMember = argument('a primitive', idsOf(['primitive']));
const neighbour = sequence(keywords('before', 'after'), argument('a member of the group', idsOf(['primitive'])));

const memberChange = choice<readonly [member: Argument, type: GroupChange['type'], beside?: Argument]>(
  map(after(keyword('add'), sequence(groupMember, optional(neighbour))), ([member, where]) =>
    where === undefined ? [member, 'after'] : [member, ...where],
  ),
  map(after(keyword('remove'), groupMember), (member) => [member, 'remove']),
);

export const modgroup = map(
  sequence(argument('the group', idsOf(['group'])), memberChange),
  ([group, [member, type, beside]]): Edit => ({
    type: 'modgroup',
    group: group.text,
    change: { type, member: member.text, ...(beside === undefined ? {} : { beside: beside.text }) },
    places: { group: group.place, member: member.place, beside: beside?.place },
  }),
);

export const set = map(
  sequence(
    argument(
      'a path such as vip.ip or vip.monitor.timeout',
      idsOf('all', (id) => [`${id}.`]),
    ),
    anyWord({ label: 'the new value' }),
  ),
  ([path, value]): Edit => ({ type: 'set', path, value }),
);

const oneOrTwoParts = /^([^:]+)(?::([^:]+))?$/;

export const monitor = map(
  sequence(
    compound({ label: 'a primitive, as in vip or drbd:Promoted', candidates: idsOf(['primitive']) }, oneOrTwoParts),
    compound({ label: 'an interval, as in 30s or 30s:20s', words: ['10s', '10s:20s', '30s'] }, oneOrTwoParts),
  ),
  ([[text = '', role], [interval = '', timeout]], input, start): Edit => ({
    type: 'monitor',
    resource: { text, place: input.place(start) },
    operation: compact<Operation>({
      name: 'monitor',
      interval: asDuration(interval, input, start + 1),
      timeout: timeout === undefined ? undefined : asDuration(timeout, input, start + 1),
      role: role === undefined ? undefined : asRole(role, input, start),
      parameters: [],
      meta: [],
    }),
  }),
);

const prune = optional(keyword('--prune', {}));

export const load = map(
  sequence(
    prune,
    optional(keyword('xml', { words: ['xml'] })),
    keywords('replace', 'update', 'push'),
    prune,
    argument('a file', fileNames),
    prune,
  ),
  ([first, xml, method, second, path, last]): Edit => ({
    type: 'load',
    isXml: xml !== undefined,
    method,
    path,
    mayPrune: (first ?? second ?? last) !== undefined,
  }),
);

const xmlFilter = mistake(/^xml$/i, () => 'filter does not support XML; use cib export and cib import instead');

export const filter = map(
  sequence(argument('a program'), choice(xmlFilter, repeated(anyWord({ candidates: idsOf('all') })))),
  ([program, selectors]): Edit => ({ type: 'filter', program, selectors }),
);

export const erase = map(optional(keyword('nodes')), (nodes): Edit => ({
  type: nodes === undefined ? 'erase' : 'eraseNodes',
}));

export const commit = map(sequence(optional(keyword('force')), optional(keyword('replace'))), (): Edit => ({
  type: 'commit',
}));

export const refresh = map(sequence(), (): Edit => ({ type: 'refresh' }));
