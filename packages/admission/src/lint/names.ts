/** Rules for option names and values, and for the names and attributes of operations. */
import {
  type AttributeSet,
  clusterOptions,
  type Configuration,
  findOption,
  insteadOfOption,
  type Operation,
  operationAttributes,
  optionProblems,
} from '@systole/cib';
import { parseDuration } from '@systole/kernel';
import { fromConfiguration, isOptions, type Item, wordOf } from '@systole/language/model/items';
import { mapSets } from '@systole/language/model/walk';
import { nearest } from '@systole/language/text/suggest';
import { values } from './finding.ts';
import { excerpt, invalid, suspicious, type Violation, warning } from './violation.ts';

export function nameViolations(configuration: Configuration): readonly Violation[] {
  const items = fromConfiguration(configuration);
  return [
    ...optionProblems(configuration).map(({ level, kind, isTruncated, id, owner, setting, text, advice }) => ({
      ...(level === 'error' || isTruncated ? invalid : warning)(
        [`option.${kind}`, id ?? owner, owner, excerpt(setting)],
        text.replace(/\S{100,}/g, excerpt),
        advice,
      ),
      ...(isTruncated && { isAcceptedByPacemaker: true as const }),
    })),
    ...configuration.options.flatMap(removedOptions),
    ...configuration.options.flatMap(shortClusterTimes),
    ...duplicates(items),
    ...items.flatMap(operationViolations),
    ...configuration.operationDefaults.flatMap(defaultTimeout),
  ];
}

const removedOptions = ({ pairs }: AttributeSet): readonly Violation[] =>
  pairs.flatMap(({ name = '', value = '' }) => {
    const instead = findOption(clusterOptions, name) === undefined ? insteadOfOption(name) : undefined;
    return instead === undefined
      ? []
      : warning(
          ['option.removed', 'property', name, value],
          `property: ${name}=${value} no longer has any effect`,
          instead,
        );
  });

/** Finds names that have two values in one set, or in two sets that have neither a rule nor a score. */
function duplicates(items: readonly Item[]): readonly Violation[] {
  const found: Violation[] = [];
  const seen = new Map<string, string | undefined>();
  for (const item of items) {
    const id = isOptions(item) ? wordOf(item) : item.id;
    mapSets(item, (set, kind, owner) => {
      const inSet = new Set<string>();
      for (const { name, value } of set.pairs) {
        if (name === undefined) continue;
        const key = `${kind} ${isOptions(item) ? '' : owner} ${name}`;
        const isUnconditional = set.rule === undefined && set.score === undefined;
        if (inSet.has(name))
          found.push(
            warning(
              ['attribute.twice', item.id, name],
              `${item.id}: ${name} is set twice; the first value is used`,
              'remove the duplicate',
            ),
          );
        else if (isUnconditional && seen.has(key) && seen.get(key) !== value)
          found.push(
            warning(
              ['attribute.twoValues', item.id, name],
              `${id}: ${name} has different values in two sets, and only one applies`,
              'remove one of them',
            ),
          );
        inSet.add(name);
        if (isUnconditional) seen.set(key, value);
      }
      return set;
    });
  }
  return found;
}

function operationViolations(item: Item): readonly Violation[] {
  if (item.kind !== 'primitive' && item.kind !== 'template') return [];
  const own = item.value.operations.list.filter(({ idRef }) => idRef === undefined);
  return [
    ...duplicateOperations(item.id, own),
    ...own.flatMap((operation) => [
      ...unknownOperation(item.id, operation),
      ...misspeltAttributes(item.id, operation),
      ...shortTimeout(item.id, operation),
      ...longInterval(item.id, operation),
    ]),
  ];
}

/** Of two operations with the same name, interval and role, only one is used. */
function duplicateOperations(id: string, operations: readonly Operation[]): readonly Violation[] {
  const keyOf = ({ name, interval = '0', role }: Operation): string =>
    `${name} ${msOf(interval) ?? interval} ${role ?? ''}`;
  const groups = Map.groupBy(
    operations.filter(({ enabled }) => enabled !== false),
    keyOf,
  );
  return [...groups.values()].flatMap(([first, second]) => {
    if (first === undefined || second === undefined) return [];
    return first.name === 'monitor'
      ? warning(
          ['operation.twice', id, first.name, first.interval ?? '0'],
          `${id} has two monitors with interval ${first.interval ?? '0'}`,
          'give them different intervals',
        )
      : warning(
          ['operation.twice', id, first.name],
          `${id} has two ${first.name} operations, and only one applies`,
          'remove one of them',
        );
  });
}

/** Pacemaker cannot represent a longer interval either. */
const intervalMsMax = 2 ** 32 - 1;

const longInterval = (id: string, { name, interval }: Operation): readonly Violation[] =>
  (msOf(interval) ?? 0) > intervalMsMax
    ? [
        invalid(
          ['operation.longInterval', id, name, excerpt(interval ?? '')],
          `${id} op ${name}: interval=${excerpt(interval ?? '')} exceeds the limit of 49 days`,
          'check the number and its unit',
        ),
      ]
    : [];

const operationNames = [
  'start',
  'stop',
  'monitor',
  'promote',
  'demote',
  'notify',
  'migrate_to',
  'migrate_from',
  'reload',
  'reload-agent',
  'validate-all',
  'meta-data',
];

/** Agents may define additional actions, but the cluster never runs them. */
function unknownOperation(id: string, { name }: Operation): readonly Violation[] {
  if (operationNames.includes(name)) return [];
  const near = operationNames.find((each) => each.startsWith(name)) ?? nearest(name, operationNames);
  const advice = near === undefined ? 'remove it' : `did you mean ${near}?`;
  return [
    warning(
      ['operation.unknown', id, excerpt(name)],
      `${id}: the cluster never runs an operation named ${excerpt(name)}`,
      advice,
    ),
  ];
}

const attributeNames = [...Object.keys(operationAttributes), 'description'];

/** The operation attribute that `name` is a misspelling of, if any. */
export const intendedAttribute = (name: string): string | undefined =>
  findOption(operationAttributes, name) === undefined ? nearest(name, attributeNames) : undefined;

/** The parser stores unknown names as operation parameters, so that is where typos end up. */
function misspeltAttributes(id: string, operation: Operation): readonly Violation[] {
  return operation.parameters
    .flatMap(({ pairs }) => pairs)
    .flatMap(({ name = '' }) => {
      const near = intendedAttribute(name);
      if (near === undefined || near === name) return [];
      return suspicious(
        ['operation.unknownAttribute', id, operation.name, name],
        `${id} op ${operation.name}: ${name} is not an operation attribute`,
        `did you mean ${near}?`,
      );
    });
}

/** Agents are shell scripts. On a busy node, none is certain to finish in less time than this. */
const timeoutMsMin = 1000;

function msOf(duration: string | undefined): number | undefined {
  const parsed = duration === undefined ? undefined : parseDuration(duration);
  return parsed?.ok === true ? parsed.value : undefined;
}

function isTooShort(timeout: string | undefined): boolean {
  const ms = msOf(timeout) ?? 0;
  return ms > 0 && ms < timeoutMsMin;
}

const checkUnit = 'check the unit (ms is milliseconds, s is seconds, min is minutes) and use at least 1s';
const stopFails = 'is so short that stopping will time out, and a node is fenced when a stop fails';

function shortTimeout(id: string, { name, meta, timeout = values(meta, 'timeout') }: Operation): readonly Violation[] {
  if (!isTooShort(timeout)) return [];
  const subject = `${id} op ${name}: timeout=${timeout ?? ''}`;
  return name === 'stop'
    ? [suspicious(['operation.shortTimeout', id, name, timeout ?? ''], `${subject} ${stopFails}`, checkUnit)]
    : [
        warning(
          ['operation.shortTimeout', id, name, timeout ?? ''],
          `${subject} is so short that the operation is likely to time out`,
          checkUnit,
        ),
      ];
}

const defaultTimeout = ({ pairs }: AttributeSet): readonly Violation[] =>
  pairs
    .filter(({ name, value }) => name === 'timeout' && isTooShort(value))
    .map(({ value = '' }) =>
      suspicious(
        ['operation.shortTimeout', 'op_defaults', value],
        `op_defaults: timeout=${value} ${stopFails}`,
        checkUnit,
      ),
    );

/** What goes wrong if a cluster option is given in milliseconds by mistake. */
const ifTooShort: Readonly<Record<string, string>> = {
  'fencing-timeout': 'fencing will time out, and no lost node can be recovered',
  'cluster-recheck-interval': 'the policy engine will run without pause',
};

const shortClusterTimes = ({ pairs }: AttributeSet): readonly Violation[] =>
  pairs.flatMap(({ name = '', value }) => {
    const effect = ifTooShort[findOption(clusterOptions, name)?.name ?? ''];
    if (effect === undefined || !isTooShort(value)) return [];
    return suspicious(
      ['option.tooShort', 'property', name, value ?? ''],
      `property: ${name}=${value ?? ''} is so short that ${effect}`,
      checkUnit,
    );
  });
