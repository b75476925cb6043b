/** The syntax of a resource's operations. */
import { type Operation, operationAttributes, type Operations, type Pair } from '@systole/cib';
import { addUnit } from '../text/units.ts';
import { bareResourceAttribute, pair, section, withLeading } from './attributes.ts';
import { optionsOf } from './candidates.ts';
import { compact } from '../model/compact.ts';
import { after, choice, clauses, type Input, type Located, located, map, repeated, sequence } from './syntax.ts';
import {
  asBoolean,
  asOneOf,
  asRole,
  asText,
  type Convert,
  idReference,
  keyword,
  matching,
  ownId,
} from './terminals.ts';

/** Catches only words that cannot be a duration. Units are validated with the rest of the configuration. */
export const asDuration: Convert<string> = (text, input, position) => {
  if (input.options.mode === 'loaded') return text;
  if (/^[\dp]/i.test(text)) return addUnit(text);
  return input.reject(`"${text}" is not a duration; use a value such as 30s, 5min or 1h`, position);
};

const asFailureResponse = asOneOf('on-fail', [
  'ignore',
  'block',
  'stop',
  'demote',
  'restart',
  'standby',
  'fence',
  'restart-container',
]);

const settingPair = pair(optionsOf(operationAttributes));

const setting = choice<Pair>(
  settingPair,
  map(ownId(), (value) => ({ name: '$id', value })),
  map(idReference(), (value) => ({ name: '$id-ref', value })),
  bareResourceAttribute,
);

export const operationClause = map(
  after(
    keyword('op'),
    sequence(
      matching(
        {
          label: 'the name of an operation, such as monitor',
          words: ['monitor', 'start', 'stop', 'promote', 'demote'],
        },
        /^[\w-]+$/,
        asText,
      ),
      repeated(located(setting)),
      clauses({
        parameters: section('op_params', pair(), bareResourceAttribute),
        meta: section('op_meta', settingPair, bareResourceAttribute),
      }),
    ),
  ),
  ([name, settings, sets], input) => buildOperation(name, settings, sets, input),
);

/** Each field takes the last setting of its name. The settings that remain are parameters for the agent. */
function buildOperation(
  name: string,
  settings: readonly Located<Pair>[],
  sets: Pick<Operation, 'parameters' | 'meta'>,
  input: Input,
): Operation {
  let remaining = settings;
  const take = <T>(key: string, convert: Convert<T>): T | undefined => {
    const isField = ({ value }: Located<Pair>): boolean => value.name === key && value.id === undefined;
    const last = remaining.findLast(isField);
    if (last === undefined) return undefined;
    remaining = remaining.filter((each) => !isField(each));
    return convert(last.value.value ?? '', input, last.position);
  };
  const plainId = take('id', asText);
  const idRef = take('$id-ref', asText);
  return compact<Operation>({
    id: take('$id', asText) ?? plainId,
    idRef,
    name,
    // The draft chooses the default interval of a monitor.
    interval: take('interval', asDuration) ?? (name === 'monitor' || idRef !== undefined ? undefined : '0s'),
    timeout: take('timeout', asDuration),
    startDelay: take('start-delay', asText),
    intervalOrigin: take('interval-origin', asText),
    onFail: take('on-fail', asFailureResponse),
    enabled: take('enabled', asBoolean),
    recordPending: take('record-pending', asBoolean),
    role: take('role', asRole),
    description: take('description', asText),
    parameters: withLeading(
      remaining.length === 0 ? undefined : { pairs: remaining.map(({ value }) => value) },
      sets.parameters,
    ),
    meta: sets.meta,
  });
}

/** Names the list of operations, or includes another resource's list. */
export const operationListClause = after(
  keyword('operations'),
  choice<Omit<Operations, 'list'>>(
    map(ownId({ label: '$id=ID' }), (id) => ({ id })),
    map(idReference({ label: '$id-ref=ID' }), (idRef) => ({ idRef })),
  ),
);
