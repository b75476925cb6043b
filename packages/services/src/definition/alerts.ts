/** The alerts of a stack file: reads them, compares them with the configuration, and exports them. */
import {
  type Alert,
  type AttributeSet,
  type Configuration,
  hidden,
  maskRecipient,
  maskValue,
  unconditionalValues,
  withKeptSecrets,
} from '@systole/cib';
import { byCodeUnit, defined } from '@systole/kernel';
import { didYouMean } from '@systole/language/text/suggest';
import type { Difference } from './differences.ts';
import { edited } from './draft-edits.ts';
import { isRecord, nameProblem, textOf } from './validation.ts';

type Values = Readonly<Record<string, string>>;

export interface AlertDefinition {
  /** `systole:mail`, `systole:webhook` or a program. */
  readonly agent: string;
  readonly to?: readonly string[];
  readonly select?: readonly string[];
  readonly attributes?: Values;
  readonly meta?: Values;
}

export type AlertDefinitions = ReadonlyMap<string, AlertDefinition>;

/** Reports a problem at a path below `alerts`. */
type Reject = (path: readonly (number | string)[], message: string) => void;

export const eventKinds = ['nodes', 'fencing', 'resources'] as const;

export const alertKeys = {
  agent: 'systole:mail, systole:webhook, or the absolute path of a program',
  to: 'the recipients',
  select: 'the kinds of events to report (default: all)',
  attributes: 'the settings of the agent, such as server or format',
  meta: 'the meta attributes, such as digest',
} as const;

/** `systole resource secret` leaves this value. */
const onTheNodes = 'lrm://';

const isLine = (text: string | undefined): text is string => /^.+$/.test(text ?? '');

function readAlert(name: string, value: unknown, reject: Reject): AlertDefinition {
  const { agent, to, select, attributes, meta, ...others } = isRecord(value) ? value : {};
  const keys = Object.keys(alertKeys);
  for (const key of Object.keys(others))
    reject([key], `unknown option "${key}"${didYouMean(key, keys) || `; the options are ${keys.join(', ')}`}`);
  const list = (key: string, given: unknown): readonly string[] | undefined => {
    const texts = [given ?? []].flat().map(textOf);
    if (!texts.every(isLine)) reject([key], `${key}: expected a value of one line, or a list of them`);
    return texts.length === 0 ? undefined : [...new Set(texts.filter(isLine))];
  };
  const values = (key: string, given: unknown): Values | undefined => {
    if (given !== undefined && !isRecord(given))
      reject([key], `${key}: expected values by name, as in { NAME: VALUE }`);
    const pairs = Object.entries(isRecord(given) ? given : {}).map(([one, text]) => [one, textOf(text) ?? ''] as const);
    for (const [one, text] of pairs) if (!isLine(text)) reject([key, one], `${one}: requires a value of one line`);
    return pairs.length === 0 ? undefined : Object.fromEntries(pairs);
  };
  const problem = nameProblem(name);
  if (problem !== undefined) reject([], problem);
  if (!isLine(textOf(agent))) reject(agent === undefined ? [] : ['agent'], `specify agent: ${alertKeys.agent}`);
  const kinds = list('select', select);
  for (const kind of new Set(kinds).difference(new Set(eventKinds)))
    reject(['select'], `select: expected ${eventKinds.join(' or ')}, not "${kind}"`);
  return {
    agent: textOf(agent) ?? '',
    ...defined({
      to: list('to', to),
      select: kinds && eventKinds.filter((kind) => kinds.includes(kind)),
      attributes: values('attributes', attributes),
      meta: values('meta', meta),
    }),
  };
}

export function readAlerts(value: unknown, reject: Reject): AlertDefinitions {
  if (!isRecord(value)) reject([], 'expected the name of each alert, and its options; for none, write "alerts: {}"');
  return new Map(
    Object.entries(isRecord(value) ? value : {}).map(([name, one]) => [
      name,
      readAlert(name, one, (path, message) => reject([name, ...path], `${name}: ${message}`)),
    ]),
  );
}

const isPlain = ({ rule, idRef, pairs }: AttributeSet): boolean =>
  rule === undefined && idRef === undefined && pairs.every((pair) => pair.idRef === undefined);

const valuesOf = (sets: readonly AttributeSet[]): Values | undefined =>
  sets.some(({ pairs }) => pairs.length > 0) ? Object.fromEntries(unconditionalValues(sets)) : undefined;

/** Undefined if it has rules, references, a selection of attributes, or settings of single recipients. */
function definitionOf({ path, recipients, select, parameters, meta }: Alert): AlertDefinition | undefined {
  const kinds = select && eventKinds.filter((kind) => select[kind]);
  const hasOwnSettings = recipients.some((one) => one.meta.length + one.parameters.length > 0);
  if (hasOwnSettings || select?.attributes !== undefined || kinds?.length === 0) return undefined;
  if (![...parameters, ...meta].every(isPlain)) return undefined;
  const to = recipients.length === 0 ? undefined : recipients.map(({ value }) => value);
  return { agent: path, ...defined({ to, select: kinds, attributes: valuesOf(parameters), meta: valuesOf(meta) }) };
}

const setsOf = (values: Values | undefined): readonly AttributeSet[] =>
  values === undefined ? [] : [{ pairs: Object.entries(values).map(([name, value]) => ({ name, value })) }];

function alertOf(id: string, { agent, to = [], select, attributes, meta }: AlertDefinition): Alert {
  const has = (kind: string): boolean => select?.includes(kind) === true;
  return {
    id,
    path: agent,
    ...(select && { select: { nodes: has('nodes'), fencing: has('fencing'), resources: has('resources') } }),
    meta: setsOf(meta),
    parameters: setsOf(attributes),
    recipients: to.map((value, index) => ({ id: `${id}-recipient-${index + 1}`, value, meta: [], parameters: [] })),
  };
}

const mapValues = (values: Values | undefined, change: (name: string, value: string) => string): Values | undefined =>
  values && Object.fromEntries(Object.entries(values).map(([name, value]) => [name, change(name, value)]));

const masked = (definition: AlertDefinition): AlertDefinition => ({
  ...definition,
  ...defined({
    to: definition.to?.map((one) => maskRecipient(one)),
    attributes: mapValues(definition.attributes, (name, value) => maskValue(name, value)),
    meta: mapValues(definition.meta, (name, value) => maskValue(name, value)),
  }),
});

/** A mask keeps the present value, and one among the recipients keeps all that it can stand for. A secret on the nodes always stays. */
function withPresentSecrets(wanted: AlertDefinition, present: AlertDefinition | undefined): AlertDefinition {
  const keep = (key: 'attributes' | 'meta'): Values | undefined =>
    mapValues(wanted[key], (name, value) => withKeptSecrets(name, value, present?.[key]?.[name] ?? value));
  const to = wanted.to?.flatMap((one) => {
    const meant = one.includes(hidden) ? (present?.to ?? []).filter((other) => maskRecipient(other) === one) : [];
    return meant.length > 0 ? meant : one;
  });
  const stored = Object.entries(present?.attributes ?? {}).filter(([, value]) => value === onTheNodes);
  const attributes =
    stored.length === 0 ? keep('attributes') : { ...Object.fromEntries(stored), ...keep('attributes') };
  return { ...wanted, ...defined({ to: to && [...new Set(to)], attributes, meta: keep('meta') }) };
}

function wordsOf(definition: AlertDefinition | undefined, key: keyof AlertDefinition): readonly string[] {
  const value = definition?.[key] ?? [];
  const words = isRecord(value) ? Object.entries(value).map((pair) => pair.join('=')) : [value].flat();
  return words.toSorted(byCodeUnit);
}

const differencesOf = (before: AlertDefinition | undefined, after: AlertDefinition): readonly Difference[] =>
  (Object.keys(alertKeys) as (keyof AlertDefinition)[]).flatMap((option) => {
    if (wordsOf(before, option).join('\n') === wordsOf(after, option).join('\n')) return [];
    const [old, now] = [wordsOf(before && masked(before), option), wordsOf(masked(after), option)];
    const looksTheSame = old.join('\n') === now.join('\n');
    return { option, before: old, after: looksTheSame ? now.map((one) => one.replace(hidden, `${hidden}NEW`)) : now };
  });

export interface AlertChange {
  readonly name: string;
  readonly action: 'added' | 'changed' | 'removed';
  readonly differences: readonly Difference[];
}

export interface AlertPlan {
  readonly changes: readonly AlertChange[];
  readonly configuration: Configuration;
}

/** An alert that no file can express is left alone, as hand-written resources are. */
export function planAlerts(configuration: Configuration, wanted: AlertDefinitions, reject: Reject): AlertPlan {
  const present = new Map(configuration.alerts.map((alert) => [alert.id, definitionOf(alert)]));
  const changes: AlertChange[] = [];
  const result = edited(configuration, (draft) => {
    for (const [name, given] of wanted) {
      const before = present.get(name);
      const after = withPresentSecrets(given, before);
      const differences = differencesOf(before, after);
      if (before === undefined && draft.find(name) !== undefined)
        reject(
          [name],
          present.has(name)
            ? `${name} has settings that a stack file cannot express; change it with "systole configure edit"`
            : `${name} is the name of a resource or a constraint; give the alert another name`,
        );
      else if (JSON.stringify(after).includes(hidden))
        reject([name], `${name}: the cluster has no secret for ${hidden} to keep; write the real value`);
      else if (differences.length > 0) {
        changes.push({ name, action: before === undefined ? 'added' : 'changed', differences });
        draft.update({ kind: 'alert', id: name, value: alertOf(name, after) });
      }
    }
    for (const [name, before] of present) {
      if (before === undefined || wanted.has(name)) continue;
      changes.push({ name, action: 'removed', differences: [] });
      draft.remove([name]);
    }
  });
  return { changes, configuration: result };
}

/** Without secrets. The definition is undefined if a file cannot express the alert. */
export const exportedAlerts = ({ alerts }: Configuration): ReadonlyMap<string, AlertDefinition | undefined> =>
  new Map(
    alerts.map((alert) => {
      const definition = definitionOf(alert);
      return [alert.id, definition && masked(definition)];
    }),
  );
