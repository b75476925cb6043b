/**
 * The one rule for concurrent changes of a service or a database: a change must not replace a value that someone else has set after its
 * author last looked. Changes of different settings are merged.
 */
import { type Configuration, servicesOfConfiguration } from '@systole/cib';
import { SystoleError } from '@systole/kernel';
import { comparableValue, differingKeys, withoutSecrets } from './differences.ts';
import { type Definition, hasVariables, keysOf, mapOptions, variableKeys, withOptions } from './options.ts';
import { loadService } from './stored.ts';

/** What the author of a change has seen of a service. Without `definition`, the service did not exist. */
export interface SeenService {
  readonly definition?: Definition;
}

export function seenIn(configuration: Configuration, name: string): SeenService {
  const service = servicesOfConfiguration(configuration).find((one) => one.name === name);
  return service === undefined ? {} : { definition: loadService(configuration, service).current };
}

/** The values that can change independently, by their name in a message. A setting that has its default is absent. */
export type Settings = ReadonlyMap<string, string>;

export const settingsOf = (definition: Definition): Settings =>
  new Map([
    ...keysOf(definition).flatMap((key) =>
      hasVariables(key) ? [] : [[key, comparableValue(definition, key)] as const],
    ),
    ...variableKeys.flatMap((key) =>
      Object.entries(definition[key] ?? {}).map(
        ([name, value]) => [`the ${key === 'env' ? 'variable' : 'setting'} ${name}`, value] as const,
      ),
    ),
  ]);

const changed = (a: Settings, b: Settings): ReadonlySet<string> =>
  new Set([...a.keys(), ...b.keys()].filter((name) => a.get(name) !== b.get(name)));

const lostSettings = (seen: Settings, live: Settings, edited: ReadonlySet<string>): string =>
  [...changed(seen, live).intersection(edited)].join(' and ');

/**
 * @param seen What the author has seen. Like `live`, it is undefined if the service does not exist.
 * @param wanted What the change would make of `live`.
 * @throws SystoleError `conflict`
 */
export function needNoLostChange(
  name: string,
  seen: Settings | undefined,
  live: Settings | undefined,
  wanted: Settings,
): void {
  const none: Settings = new Map();
  const lost = lostSettings(seen ?? none, live ?? none, changed(live ?? none, wanted));
  if (lost === '') return;
  const what = live === undefined ? 'removed' : seen === undefined ? 'added' : `changed ${lost} of`;
  throw new SystoleError(
    'conflict',
    `another command has ${what} ${name} in the meantime, so this change was not applied; review it, and apply it again`,
  );
}

/**
 * The user was shown `base` with its secrets masked, and has entered `edited`. The result has the masks of `live`.
 *
 * @throws SystoleError `conflict` if someone else has changed the same option or variable, unless the user `overwrites` that.
 */
export function withEdits(live: Definition, base: Definition, edited: Definition, overwrites = false): Definition {
  const [shown, masked] = [withoutSecrets(base), withoutSecrets(live)];
  const lost = lostSettings(settingsOf(base), settingsOf(live), changed(settingsOf(shown), settingsOf(edited)));
  if (lost !== '' && !overwrites)
    throw new SystoleError('conflict', `someone else has changed ${lost} since you began editing`);
  const merged = withOptions(masked, edited, differingKeys(shown, edited));
  return mapOptions((key) => {
    if (!hasVariables(key)) return merged[key];
    const entries = Object.keys({ ...masked[key], ...edited[key] }).flatMap((name) => {
      const value = (shown[key]?.[name] === edited[key]?.[name] ? masked : edited)[key]?.[name];
      return value === undefined ? [] : [[name, value] as const];
    });
    return entries.length === 0 ? undefined : Object.fromEntries(entries);
  });
}
