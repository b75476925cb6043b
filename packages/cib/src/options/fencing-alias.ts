/**
 * Programs written for Pacemaker before 3.0.2 search the CIB's XML for `stonith-enabled`, and assume that fencing is enabled if
 * they do not find it. While fencing is disabled under its current name, they are shown an alias, which is never stored.
 */
import { parseBoolean } from '../model/boolean.ts';
import type { Cib } from '../model/cib.ts';
import type { Configuration } from '../model/configuration.ts';
import { clusterOptions } from './cluster-options.ts';
import { readClusterOptions } from './read.ts';
import { withAssignment } from './write.ts';

const alias = { id: 'systole-alias-stonith-enabled', name: 'stonith-enabled', value: 'false' } as const;

export function withFencingAlias(cib: Cib): Cib {
  const { configuration } = cib;
  const values = readClusterOptions(configuration);
  if (values.get('fencing-enabled') || values.raw.has(alias.name)) return cib;
  const home = configuration.options.find(({ pairs }) => pairs.some(({ name }) => name === 'fencing-enabled'));
  const options = configuration.options.map((set) => (set === home ? { ...set, pairs: [...set.pairs, alias] } : set));
  return { ...cib, configuration: { ...configuration, options } };
}

/**
 * Removes the alias from XML that a program submits. If the program changed the alias, the option is changed instead.
 */
export function withoutFencingAlias(configuration: Configuration): Configuration {
  const found = configuration.options.flatMap(({ pairs }) => pairs).find(({ id }) => id === alias.id);
  if (found === undefined) return configuration;
  const options = configuration.options.map((set) => ({ ...set, pairs: set.pairs.filter((pair) => pair !== found) }));
  if (parseBoolean(found.value ?? '') === false) return { ...configuration, options };
  const assignment = { name: 'fencing-enabled', value: found.value, table: clusterOptions };
  return { ...configuration, options: withAssignment(options, assignment) };
}
