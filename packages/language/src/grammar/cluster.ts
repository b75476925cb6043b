/** The statements that describe the cluster itself: nodes, properties, defaults, tags and fencing levels. */
import {
  type AttributeSet,
  clusterOptions,
  type ConfiguredNode,
  type FencingLevel,
  nodeAttributes,
  operationAttributes,
  type OptionDefinition,
  type Pair,
} from '@systole/cib';
import { defaultSetIds, FENCING, type Item, type OptionsKind } from '../model/items.ts';
import { attributeSet, bareName, optionalRule, pair, section, withLeading } from './attributes.ts';
import { clusterOptionNames, commonMeta, idsOf, optionsOf } from './candidates.ts';
import { compact } from '../model/compact.ts';
import { readTagMember, readTagName } from '../text/tokens.ts';
import {
  type Candidates,
  choice,
  clauses,
  located,
  map,
  optional,
  repeated,
  sequence,
  type Syntax,
  terminal,
} from './syntax.ts';
import {
  asOneOf,
  asText,
  idReference,
  matching,
  mistake,
  optionalDescription,
  optionalId,
  ownId,
} from './terminals.ts';

const asNodeType = asOneOf('the node type', ['member', 'remote']);

/** `NAME[:TYPE]` */
const nodeName = terminal({ label: "the node's name", candidates: idsOf(['node']) }, (text, input) => {
  const [, name = '', type = 'member'] =
    /^([^\s:=]+)(?::(.+))?$/.exec(text) ?? input.reject(`"${text}" is not a valid node name`);
  return { name, isRemote: asNodeType(type.toLowerCase(), input) === 'remote' };
});

const bareNodeAttribute = bareName(['rule']);
const nodeAttribute = choice(pair(optionsOf(nodeAttributes)), bareNodeAttribute);

export const node = map(
  sequence(
    optional(choice(ownId(), matching({}, /^([\w-]+):$/, asText))),
    nodeName,
    optionalDescription,
    optional(attributeSet(nodeAttribute)),
    clauses({
      attributes: section('attributes', nodeAttribute),
      utilization: section('utilization', pair(), bareNodeAttribute),
    }),
  ),
  ([id, { name, isRemote }, description, leading, { attributes, utilization }]): Item => ({
    kind: 'node',
    id: name,
    value: compact<ConfiguredNode>({
      id: id ?? name,
      name,
      type: isRemote ? 'remote' : undefined,
      description,
      attributes: withLeading(leading, attributes),
      utilization,
    }),
    hasId: id !== undefined,
  }),
);

/** A typed option needs a value. A stored one may have none. */
const option = (names: Candidates): Syntax<Pair> =>
  map(choice(pair(names), bareName([], 'loaded')), (found, input, start) =>
    input.options.mode === 'typed' && found.value === '' && found.id === undefined
      ? input.reject(`missing value for ${found.name}`, start)
      : found,
  );

const optionSet = (kind: OptionsKind, names: Candidates): Syntax<Item> =>
  choice<Item>(
    map(idReference(), (idRef) => ({ kind, id: idRef, value: { idRef, pairs: [] } })),
    map(sequence(optionalId, optionalRule, repeated(option(names))), ([written, rule, pairs], input, start) => {
      if (input.position === start) input.mismatch([{ label: 'NAME=VALUE' }]);
      const id = written ?? defaultSetIds[kind];
      return { kind, id, value: compact<AttributeSet>({ id, rule, pairs }), hasId: written !== undefined };
    }),
  );

const propertyNames = (): readonly string[] => [
  ...clusterOptionNames(),
  ...Object.values<OptionDefinition>(clusterOptions).flatMap(({ formerNames = [] }) => formerNames),
];

export const properties = optionSet('options', optionsOf(clusterOptions, propertyNames));
export const resourceDefaults = optionSet('resourceDefaults', commonMeta);
export const operationDefaults = optionSet('operationDefaults', optionsOf(operationAttributes));

const invalidId = mistake(/^/, (text) => `"${text}" is not a valid id`);

export const tag = map(
  sequence(
    choice(terminal({ label: 'the name of the tag' }, readTagName), invalidId),
    repeated(
      choice(terminal({ label: "the ids of the tag's members", candidates: idsOf('all') }, readTagMember), invalidId),
      1,
    ),
  ),
  ([id, members]): Item => ({ kind: 'tag', id, value: { id, members } }),
);

type Target = FencingLevel['target'];

/** `NODE:`, `pattern:REGEX` or `attr:NAME=VALUE`. */
function readTarget(text: string): Target | undefined {
  const [, host, pattern, name, value = ''] = /^(?:([^:]+):|pattern:(.+)|attr:([^:=]+)=(.+?):?)$/i.exec(text) ?? [];
  if (host !== undefined) return { type: 'node', name: host };
  if (pattern !== undefined) return { type: 'pattern', pattern };
  return name === undefined ? undefined : { type: 'attribute', name, value };
}

const fencingTarget = terminal(
  { label: 'NODE:', words: ['pattern:', 'attr:'], candidates: idsOf(['node'], (id) => [`${id}:`]) },
  readTarget,
);

/** `DEVICE[,DEVICE…]` */
const level = located(
  terminal({ label: 'fencing devices', candidates: idsOf(['primitive']) }, (text) =>
    readTarget(text) === undefined ? (text.match(/[^,]+/g) ?? undefined) : undefined,
  ),
);

const LEVELS_MAX = 9;

/** Levels before the first target apply to every node. Each target's levels are numbered in the order written. */
export const fencingTopology = map(
  sequence(repeated(level), repeated(sequence(fencingTarget, repeated(level, 1)))),
  ([common, specific], input, start): Item => {
    if (input.position === start) input.mismatch(input.expected);
    const assigned = [
      ...common.flatMap((each) => input.options.nodes().map((name) => [{ type: 'node', name }, each] as const)),
      ...specific.flatMap(([target, levels]) => levels.map((each) => [target, each] as const)),
    ];
    if (assigned.length === 0)
      input.reject('no nodes are configured; write the node before its devices, as in n1: DEVICE', start);
    const counts = new Map<string, number>();
    const value = assigned.map(([target, { value: devices, position }]): FencingLevel => {
      const key = JSON.stringify(target);
      const index = (counts.get(key) ?? 0) + 1;
      if (index > LEVELS_MAX) input.reject(`a target can have at most ${LEVELS_MAX} fencing levels`, position);
      counts.set(key, index);
      return { id: '', index, devices, target };
    });
    return { kind: 'fencing', id: FENCING, value };
  },
);
