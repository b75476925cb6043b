/**
 * The records of current copies as feature set 16 stores them, in the configuration: the cluster property `systole_ID_REPL_INFO` for an
 * election, and the permanent node attribute `ID-data-status` for an assignment and for the operator's requests. A volume has a
 * constraint (`constraint-form.ts`).
 *
 * Only for feature set 16, except for reading and removing them, which old backups and PostgreSQL's `rep_mode` still need.
 */
import {
  type CopyRecord,
  copyRequests,
  copyStates,
  currentCopies,
  dataStatuses,
  standingOf,
  statesOf,
} from '@systole/ra/copy-record';
import type { AttributeSet } from '../model/attributes.ts';
import type { Configuration } from '../model/configuration.ts';
import { unconditionalValues } from '../options/read.ts';
import { soleCopyInConfiguration, volumeOfSoleCopyId, withSoleCopyConstraint } from './constraint-form.ts';
import { copyKeepersOf, type CopyProtocol } from './keepers.ts';
import { recordOfSoleCopy, soleCopyIn, volumeOfRecordKey, volumeRecordKey } from './sole-copy.ts';

const propertySet = 'systole-replication';
const propertyOf = (resource: string): string => `systole_${resource}_REPL_INFO`;
const attributeOf = (resource: string): string => `${resource}-data-status`;

export const namesInConfiguration = (resource: string): readonly string[] => [
  propertyOf(resource),
  attributeOf(resource),
];

function wordsByNode<Word extends keyof typeof dataStatuses>(
  { nodes }: Configuration,
  resource: string,
  words: readonly Word[],
): Readonly<Record<string, Word>> {
  return Object.fromEntries(
    nodes.flatMap(({ name, attributes }) => {
      const status = unconditionalValues(attributes).get(attributeOf(resource));
      return words.filter((word) => dataStatuses[word] === status).map((word) => [name, word]);
    }),
  );
}

export function recordInConfiguration(configuration: Configuration, resource: string): CopyRecord {
  const volume = volumeOfRecordKey(resource);
  if (volume !== undefined) return recordOfSoleCopy(soleCopyInConfiguration(configuration, volume));
  const requests = wordsByNode(configuration, resource, copyRequests);
  const text = unconditionalValues(configuration.options).get(propertyOf(resource));
  const protocol = copyKeepersOf(configuration).get(resource) ?? (text === undefined ? 'assignment' : 'election');
  if (protocol === 'assignment')
    return { copies: wordsByNode(configuration, resource, copyStates), requests, details: {} };
  const { 'in-sync': members = '', ...details }: CopyRecord['details'] = Object.fromEntries(
    (text ?? '').matchAll(/([\w-]+)=(\S*)/gu).map(([, name = '', value = '']) => [name, value]),
  );
  return { copies: statesOf(members.match(/[^,]+/gu) ?? []), requests, details };
}

/** A property outlasts its resource. An attribute without a resource may belong to another agent. */
export function recordsInConfiguration(configuration: Configuration): Readonly<Record<string, CopyRecord>> {
  const former = [...unconditionalValues(configuration.options).keys()].flatMap(
    (name) => /^systole_(.+)_REPL_INFO$/u.exec(name)?.[1] ?? [],
  );
  const volumes = configuration.constraints.flatMap(({ id }) => volumeOfSoleCopyId(id) ?? []).map(volumeRecordKey);
  const resources = [...new Set([...copyKeepersOf(configuration).keys(), ...former, ...volumes])].toSorted();
  return Object.fromEntries(resources.map((resource) => [resource, recordInConfiguration(configuration, resource)]));
}

/** A value of the configuration. It is a cluster property unless it has a node. */
export interface ConfiguredValue {
  readonly node?: string;
  readonly name: string;
  readonly value: string | undefined;
}

/** The values that store the record of a database. */
export function configuredValues(
  configuration: Configuration,
  resource: string,
  record: CopyRecord,
): readonly ConfiguredValue[] {
  const details = Object.entries(record.details).map(([name, value]) => `${name}=${value}`);
  const protocol: CopyProtocol =
    copyKeepersOf(configuration).get(resource) ?? (details.length > 0 ? 'election' : 'assignment');
  const attributes = configuration.nodes.map(({ name: node }): ConfiguredValue => {
    const word = standingOf(protocol === 'election' ? { ...record, copies: {} } : record, node);
    return { node, name: attributeOf(resource), value: word && dataStatuses[word] };
  });
  const members = currentCopies(record);
  const hasProperty = protocol === 'election' && members.length + details.length > 0;
  const value = hasProperty ? [`in-sync=${members.join()}`, ...details].join(' ') : undefined;
  return [{ name: propertyOf(resource), value }, ...attributes];
}

/** Removes a name from the comment in which Pacemaker's tools list what agents have written. */
function unmarked<Owner extends { readonly comments?: readonly string[] }>(owner: Owner, name: string): Owner {
  const { comments = [], ...rest } = owner;
  const isListed = (comment: string): boolean =>
    comment.startsWith('agent-state ') && comment.split(' ').includes(name);
  if (!comments.some(isListed)) return owner;
  const kept = comments.flatMap((comment) => {
    const words = comment.split(' ').filter((word) => word !== name);
    return isListed(comment) ? (words.length > 1 ? [words.join(' ')] : []) : [comment];
  });
  return (kept.length === 0 ? rest : { ...rest, comments: kept }) as Owner;
}

function withPair(
  sets: readonly AttributeSet[],
  setId: string,
  { name, value }: ConfiguredValue,
): readonly AttributeSet[] {
  const has = ({ pairs }: AttributeSet): boolean => pairs.some((pair) => pair.name === name);
  if (value === undefined)
    return sets.some(has)
      ? sets.flatMap((set) => {
          const pairs = set.pairs.filter((pair) => pair.name !== name);
          return has(set) ? (pairs.length === 0 ? [] : [unmarked({ ...set, pairs }, name)]) : [set];
        })
      : sets;
  if (unconditionalValues(sets).get(name) === value) return sets;
  if (sets.some(has))
    return sets.map((set) =>
      has(set) ? { ...set, pairs: set.pairs.map((pair) => (pair.name === name ? { ...pair, value } : pair)) } : set,
    );
  const pair = { id: `${setId}-${name}`, name, value };
  return sets.some(({ id }) => id === setId)
    ? sets.map((set) => (set.id === setId ? { ...set, pairs: [...set.pairs, pair] } : set))
    : [...sets, { id: setId, pairs: [pair] }];
}

function withValue(configuration: Configuration, wanted: ConfiguredValue): Configuration {
  if (wanted.node === undefined) {
    const options = withPair(configuration.options, propertySet, wanted);
    return options === configuration.options ? configuration : { ...configuration, options };
  }
  const index = configuration.nodes.findIndex(({ name }) => name === wanted.node);
  const node = configuration.nodes[index];
  if (node === undefined) return configuration;
  const attributes = withPair(node.attributes, `nodes-${node.id}`, wanted);
  const owner = wanted.value === undefined ? unmarked(node, wanted.name) : node;
  if (attributes === node.attributes && owner === node) return configuration;
  const edited = { ...owner, attributes };
  return { ...configuration, nodes: configuration.nodes.with(index, edited) };
}

export const withRecords = (
  configuration: Configuration,
  records: Readonly<Record<string, CopyRecord>>,
): Configuration =>
  Object.entries(records).reduce((before, [resource, record]) => {
    const volume = volumeOfRecordKey(resource);
    return volume === undefined
      ? configuredValues(before, resource, record).reduce(withValue, before)
      : withSoleCopyConstraint(before, volume, soleCopyIn(record));
  }, configuration);

export function withoutRecords(configuration: Configuration): Configuration {
  const none: CopyRecord = { copies: {}, requests: {}, details: {} };
  const resources = Object.keys(recordsInConfiguration(configuration));
  return withRecords(configuration, Object.fromEntries(resources.map((resource) => [resource, none])));
}
