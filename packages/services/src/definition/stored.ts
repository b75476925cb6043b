/**
 * Stores the definition of a service in meta attributes, and loads it. No agent reads them and no digest covers them, so storing
 * restarts nothing. Decision 33 has the reasons for this form.
 */
import {
  type Configuration,
  type Resource,
  serviceDefaultsMetaName,
  serviceDefinitionMetaName,
  type ServiceParts,
  shellWords,
  unconditionalValues,
  volumeNodesOf,
} from '@systole/cib';
import { defined, formatDuration, sh } from '@systole/kernel';
import type { Draft } from '@systole/language/draft/draft';
import { databaseKinds } from '../databases/kinds.ts';
import { databaseOf, parametersOf } from './database-layout.ts';
import { serviceNamed } from '../parts.ts';
import { companionOf, guessedDefaults, readOptions, withoutDeclarations } from './adoption.ts';
import type { Defaults } from './defaults.ts';
import { isSameOption, wordsOf } from './differences.ts';
import { assign } from './draft-edits.ts';
import { durationMs, hasEffectOnValues, isReadable, readValues } from './effects.ts';
import { layoutOf, metaOf } from './layout.ts';
import { type Definition, keysOf, mapOptions, type OptionKey, serviceOptions, withOptions } from './options.ts';
import { type Facts, resourcesOf } from './resources.ts';
import { timerOf } from './timers.ts';
import { parseOptions } from './validation.ts';

export interface LoadedService {
  /** What the operator has asked for. For a service without a stored definition, it is `current`. */
  readonly stored: Definition;
  /** The stored definition, with the manual edits that an option can express. */
  readonly current: Definition;
  readonly isStored: boolean;
  /** Those of `current`. */
  readonly facts: Facts;
}

type Word = readonly [name: string, value: string | undefined];

/** `NAME=VALUE` or `NAME`, in shell syntax. */
const encoded = (words: readonly Word[]): string =>
  words.map(([name, value]) => (value === undefined ? name : `${name}=${sh`${value}`}`)).join(' ');

const decoded = (text: string): readonly Word[] =>
  shellWords(text).map((word) => {
    const [name = '', value] = word.split(/=(.*)/s);
    return [name, value];
  });

/** Of a secret option, only the name is stored. */
const encodeDefinition = (definition: Definition): string =>
  encoded(
    keysOf(definition).flatMap((key): readonly Word[] => {
      const { kind, isSecret, isRecord } = serviceOptions[key];
      if (isRecord) return [];
      return isSecret || kind === 'flag' ? [[key, undefined]] : wordsOf(definition, key).map((word) => [key, word]);
    }),
  );

/** A value that is invalid, or that only a later release knows, is left out. What it has done to the resources counts as a manual edit. */
function decodeDefinition(text: string, live: Definition): Definition {
  const words = Map.groupBy(decoded(text), ([name]) => name);
  const given = mapOptions((key) => {
    const { kind, isList } = serviceOptions[key];
    const values = words.get(key)?.map(([, value = '']) => value);
    if (values === undefined) return undefined;
    if (kind === 'flag' || kind === 'switch') return values[0] !== 'no';
    return isList ? values : values[0];
  });
  const { definition } = parseOptions(given);
  return mapOptions((key) => {
    const { isSecret, isRecord } = serviceOptions[key];
    return (isRecord || (isSecret && words.has(key)) ? live : definition)[key];
  });
}

const encodeDefaults = (defaults: Defaults): string =>
  encoded(
    Object.entries(defaults).map(([name, value]) => [
      name,
      typeof value === 'number' ? formatDuration(value) : `${value}`,
    ]),
  );

function decodeDefaults(primitive: Resource): Defaults {
  const { start, stop, files, excluded } = Object.fromEntries(
    decoded(metaOf(primitive, serviceDefaultsMetaName) ?? ''),
  );
  return defined({ start: durationMs(start), stop: durationMs(stop), files, excluded });
}

export function store(draft: Draft, definition: Definition, { name, servers }: Facts): void {
  assign(draft, name, 'meta', serviceDefinitionMetaName, encodeDefinition(definition) || undefined);
  for (const { id, defaults } of servers)
    assign(draft, id, 'meta', serviceDefaultsMetaName, encodeDefaults(defaults) || undefined);
}

/** What the setup of a database without a stored definition has decided. Any other value counts as a manual edit. */
function setupOptions(live: Definition, { database: facts }: Facts): Definition {
  const { selector, selected } = live.database === undefined ? {} : databaseKinds[live.database];
  const isOfSetup = (key: OptionKey): boolean =>
    ['database', 'ip', 'nic'].includes(key) || serviceOptions[key].requires?.includes('database') === true;
  return mapOptions((key) =>
    key === selector ? selected?.(facts?.found ?? {}) : isOfSetup(key) ? live[key] : undefined,
  );
}

export function loadService(configuration: Configuration, service: ServiceParts): LoadedService {
  const layout = layoutOf(configuration, service);
  const database = databaseOf(layout);
  const written = metaOf(layout.top, serviceDefinitionMetaName);
  // A definition that does not name the database describes only some settings of its server.
  const text =
    database === undefined || decodeDefinition(written ?? '', {}).database === database ? written : undefined;
  const facts: Facts = {
    name: service.name,
    servers: layout.own.map((one) => ({
      id: one.id,
      defaults: database ? {} : text === undefined ? guessedDefaults(layout, one) : decodeDefaults(one),
      mounts: metaOf(one, 'data-mounts'),
      ...defined({ timer: timerOf(one) }),
    })),
    checked: layout.main?.id,
    database: database && {
      found: parametersOf(layout.main),
      nodesId: volumeNodesOf(configuration, { clone: service.name })?.id ?? `${service.name}-nodes`,
      readId: service.readAddress?.id ?? `${service.name}-read-ip`,
      resourceDefaults: unconditionalValues(configuration.resourceDefaults),
    },
    addresses: layout.addresses.map(({ id }) => id),
    companion: companionOf(configuration, service),
    needs: service.needs.flatMap(({ order: id, service: other, isSetting }) => {
      const order = configuration.constraints.find((one) => one.id === id);
      if (!isSetting || order?.kind !== 'order') return [];
      const { first, firstAction, thenAction } = order;
      return { id, service: other, awaited: defined({ first, firstAction, thenAction }) };
    }),
  };
  const live = readOptions(configuration, service);
  const isAdopted = database !== undefined && text === undefined;
  const stored = isAdopted
    ? setupOptions(live, facts)
    : withoutDeclarations(decodeDefinition(text ?? '', live), service);
  // An option has been edited if the resources read differently than they would with its stored value.
  const isUnedited = (key: OptionKey): boolean =>
    hasEffectOnValues(key) &&
    (!isReadable(key) ||
      isSameOption(stored, live, key) ||
      isSameOption(readValues(resourcesOf(withOptions(live, stored, [key]), facts)), live, key));
  const current = mapOptions((key) => (isUnedited(key) ? stored : live)[key]);
  return { stored: text === undefined && !isAdopted ? current : stored, current, isStored: text !== undefined, facts };
}

/** The definition of a service as it runs, with its manual edits and its secrets. @throws SystoleError if there is no such service. */
export const definitionOf = (configuration: Configuration, name: string): Definition =>
  loadService(configuration, serviceNamed(configuration, name)).current;
