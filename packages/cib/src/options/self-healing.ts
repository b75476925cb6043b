/** The `self-healing` resource default, which new clusters start with. */
import type { Configuration } from '../model/configuration.ts';

const name = 'self-healing';
const setId = 'rsc-options';

/** Whether the default is set to any value, including false. */
export const hasSelfHealingDefault = ({ resourceDefaults }: Configuration): boolean =>
  resourceDefaults.some(({ pairs }) => pairs.some((pair) => pair.name === name));

/** The configuration with self-healing enabled, unless it already has a setting. */
export function withDefaultSelfHealing(configuration: Configuration): Configuration {
  if (hasSelfHealingDefault(configuration)) return configuration;
  const sets = configuration.resourceDefaults;
  const old = sets.find(({ id }) => id === setId);
  const set = { ...old, id: setId, pairs: [...(old?.pairs ?? []), { id: `${setId}-${name}`, name, value: 'true' }] };
  return { ...configuration, resourceDefaults: old === undefined ? [...sets, set] : sets.with(sets.indexOf(old), set) };
}
