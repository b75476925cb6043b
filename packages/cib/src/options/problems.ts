/** Lists every option value of a configuration that is invalid, misspelt or without effect. */
import { traitsOf } from '@systole/ra/traits';
import { maskValue } from '../secret-values/values.ts';
import { type Diagnostic, nearest } from '@systole/kernel';
import type { AttributeSet } from '../model/attributes.ts';
import type { Configuration } from '../model/configuration.ts';
import { type Operation, type Resource, resourcesWithin } from '../model/resources.ts';
import { type References, references } from '../rules/references.ts';
import { clusterOptions } from './cluster-options.ts';
import { findOption, optionsByName, type OptionTable } from './definition.ts';
import { fenceParameters } from './fence-parameters.ts';
import { alertMeta, nodeAttributes, operationAttributes, resourceMeta } from './meta-attributes.ts';
import { allowsDateRules, hasDateRule, readClusterOptions } from './read.ts';
import { duration, integer, type ValueProblem } from './value-types.ts';

/** A change that adds an error is refused. A stored configuration loads whatever its problems. */
export interface OptionProblem extends Diagnostic<'error' | 'warning'> {
  readonly kind: 'value' | 'name' | 'unsupported' | 'date-rule' | 'overridden';
  readonly isTruncated?: true;
  /** The id of the resource, alert or node; absent for cluster options and defaults. */
  readonly id?: string;
  /**
   * Where the value is set, in the shell's terms: `property`, `rsc_defaults`, `web`, `web op monitor`, `alert mail`.
   */
  readonly owner: string;
  /** The name as it is written. */
  readonly name: string;
  /** What is wrong, starting with the owner. It is the same for the same mistake, so it can be compared across changes. */
  readonly text: string;
  /** The name, with its masked value if that is the problem. */
  readonly setting: string;
  /** How to fix it. */
  readonly advice: string;
}

type Owner = Pick<OptionProblem, 'id' | 'owner'>;
type Entry = readonly [name: string, value: string | undefined];

/** Pure, and linear in the size of the configuration. */
export function optionProblems(configuration: Configuration): readonly OptionProblem[] {
  const known = references(configuration);
  const check = (table: OptionTable, sets: readonly AttributeSet[], owner: Owner): readonly OptionProblem[] =>
    checkEntries(table, entriesOf(sets, known), owner);
  const { options, resourceDefaults, operationDefaults, nodes, resources, alerts } = configuration;
  const fenceTemplates = new Set(resources.filter((one) => one.kind === 'template' && isFenceAgent(one)).map(idOf));
  return [
    ...check(clusterOptions, options, { owner: 'property' }),
    ...dateRules(options, known),
    ...overriddenNames(configuration),
    ...check(resourceMeta, resourceDefaults, { owner: 'rsc_defaults' }),
    ...check(operationAttributes, operationDefaults, { owner: 'op_defaults' }),
    ...nodes.flatMap(({ name, attributes, utilization }) => {
      const owner = { id: name, owner: `node ${name}` };
      return [...check(nodeAttributes, attributes, owner), ...checkUtilization(entriesOf(utilization, known), owner)];
    }),
    ...resources.flatMap(resourcesWithin).flatMap((resource) => checkResource(resource, fenceTemplates, known)),
    ...alerts.flatMap(({ id, meta, recipients }) =>
      check(alertMeta, [...meta, ...recipients.flatMap((recipient) => recipient.meta)], { id, owner: `alert ${id}` }),
    ),
  ];
}

const idOf = ({ id }: Resource): string => id;
const isFenceAgent = (resource: Resource): boolean =>
  'agent' in resource && resource.agent?.class.toLowerCase() === 'stonith';

/** The names and values of all pairs, with references resolved. */
export function entriesOf(sets: readonly AttributeSet[], known: References): readonly Entry[] {
  return sets
    .flatMap((set) => (set.idRef === undefined ? set.pairs : (known.set(set.idRef)?.pairs ?? [])))
    .flatMap((written): readonly Entry[] => {
      const pair = written.idRef === undefined ? written : known.pair(written.idRef);
      const name = written.name ?? pair?.name;
      return name === undefined || pair === undefined ? [] : [[name, pair.value]];
    });
}

const connectionParameters: OptionTable = {
  reconnect_interval: { type: duration, help: 'How long to wait before reconnecting to a lost remote node' },
};

function checkResource(
  resource: Resource,
  fenceTemplates: ReadonlySet<string>,
  known: References,
): readonly OptionProblem[] {
  const owner = { id: resource.id, owner: resource.id };
  const problems = [...checkEntries(resourceMeta, entriesOf(resource.meta, known), owner)];
  if (resource.kind !== 'primitive' && resource.kind !== 'template') return problems;
  if (isFenceAgent(resource) || (resource.kind === 'primitive' && fenceTemplates.has(resource.template ?? ''))) {
    const entries = entriesOf(resource.parameters, known).filter(([name]) => /^pcmk[_-]/i.test(name));
    problems.push(...checkEntries(fenceParameters, entries, owner));
  } else if (traitsOf(resource.agent).isRemoteConnection) {
    problems.push(...checkEntries(connectionParameters, entriesOf(resource.parameters, known), owner));
  }
  problems.push(...checkUtilization(entriesOf(resource.utilization, known), owner));
  for (const operation of resource.operations.list) {
    const entries = [...ownAttributes(operation), ...entriesOf(operation.meta, known)];
    problems.push(
      ...checkEntries(operationAttributes, entries, { ...owner, owner: `${resource.id} op ${operation.name}` }),
    );
  }
  return problems;
}

/** `enabled`, `record-pending` and `role` are typed in the model, and cannot be invalid. */
function ownAttributes(operation: Operation): readonly Entry[] {
  const entries: readonly Entry[] = [
    ['interval', operation.interval],
    ['timeout', operation.timeout],
    ['start-delay', operation.startDelay],
    ['interval-origin', operation.intervalOrigin],
    ['on-fail', operation.onFail],
    ['requires', operation.requires],
  ];
  return entries.filter(([, value]) => value !== undefined);
}

const problemAt = (
  owner: Owner,
  kind: OptionProblem['kind'],
  name: string,
  subject: string,
  { reason, ...problem }: ValueProblem,
): OptionProblem => ({
  ...owner,
  ...problem,
  kind,
  name,
  setting: subject,
  text: `${owner.owner}: ${subject} ${reason}`,
});

/** `#default` resets an option, and `lrm://` stands for a secret that is kept on the nodes. */
const isPlaceholder = (value: string): boolean => value.toLowerCase() === '#default' || value === 'lrm://';

function checkEntries(table: OptionTable, entries: readonly Entry[], owner: Owner): readonly OptionProblem[] {
  return entries.flatMap(([name, value]): readonly OptionProblem[] => {
    const option = findOption(table, name);
    if (option === undefined) return checkUnknownName(table, name, owner);
    if (value === undefined || (value === '' && option.type.kind !== 'text')) {
      const applies = (value === undefined ? undefined : option.ifInvalid) ?? 'its default';
      const reason = `has no value, so ${applies} applies`;
      return [
        problemAt(owner, 'value', name, name, {
          level: 'warning',
          reason,
          advice: `write ${name}=VALUE, or remove it`,
        }),
      ];
    }
    if (isPlaceholder(value)) return [];
    const parsed = option.type.parse(value);
    if (option.unsupported !== undefined) {
      if (option.default !== undefined && parsed.value === option.type.parse(option.default).value) return [];
      const problem = {
        level: 'warning',
        reason: 'is not supported and has no effect',
        advice: option.unsupported,
      } as const;
      return [problemAt(owner, 'unsupported', name, name, problem)];
    }
    return parsed.problem === undefined
      ? []
      : [problemAt(owner, 'value', name, `${name}=${maskValue(name, value)}`, parsed.problem)];
  });
}

const normalized = (name: string): string => name.toLowerCase().replaceAll('_', '-');

/**
 * Agents and operators keep their own values among the options, so only a name that resembles a known one is reported. It is an
 * error if it cannot be anything but a typo.
 */
function checkUnknownName(table: OptionTable, name: string, owner: Owner): readonly OptionProblem[] {
  const names = [...optionsByName(table).keys()];
  const variant = names.find((each) => normalized(each) === normalized(name));
  const near = variant ?? nearest(name, names);
  if (near === undefined && table !== fenceParameters) return [];
  const level = variant !== undefined || (near !== undefined && table === fenceParameters) ? 'error' : 'warning';
  const advice = near === undefined ? 'remove it' : `did you mean ${near}?`;
  return [problemAt(owner, 'name', name, name, { level, reason: 'is unknown and has no effect', advice })];
}

const amount = integer(-(2 ** 31));

const checkUtilization = (entries: readonly Entry[], owner: Owner): readonly OptionProblem[] =>
  entries.flatMap(([name, value = '']) => {
    const { problem } = value === '' || isPlaceholder(value) ? {} : amount.parse(value);
    return problem === undefined ? [] : [problemAt(owner, 'value', name, `utilization ${name}=${value}`, problem)];
  });

function dateRules(sets: readonly AttributeSet[], known: References): readonly OptionProblem[] {
  const dated = sets.filter((set) => hasDateRule(set, known));
  return entriesOf(dated, known)
    .filter(([name]) => !allowsDateRules(name) && findOption(clusterOptions, name)?.unsupported === undefined)
    .map(([name, value = '']) =>
      problemAt({ owner: 'property' }, 'date-rule', name, `${name}=${value}`, {
        level: 'error',
        reason: 'is ignored, because it is in a set with a date rule and all nodes must agree on it at all times',
        advice: `move ${name} to a set without a date rule`,
      }),
    );
}

/** An option that is set to different values under its current and its former name. */
function overriddenNames(configuration: Configuration): readonly OptionProblem[] {
  const { raw } = readClusterOptions(configuration);
  return [...raw].flatMap(([name, value]) => {
    const option = findOption(clusterOptions, name);
    const winner = option === undefined ? undefined : raw.get(option.name);
    if (option === undefined || winner === undefined) return [];
    if (option.type.parse(value).value === option.type.parse(winner).value) return [];
    return problemAt({ owner: 'property' }, 'overridden', name, `${name}=${value}`, {
      level: 'warning',
      reason: `has no effect, because ${option.name}=${winner} overrides it`,
      advice: `remove one of the two; ${name} is the former name of ${option.name}`,
    });
  });
}
