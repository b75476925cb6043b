/** Overrides cluster options in a configuration. */
import type { Configuration } from '../model/configuration.ts';
import { type ClusterOptionName, clusterOptions } from './cluster-options.ts';
import { findOption } from './definition.ts';
import { bootstrapSetId } from './read.ts';

/** Writes the values to the set that wins over all others, and makes that set unconditional. */
export function withClusterOptions(
  configuration: Configuration,
  values: Readonly<Partial<Record<ClusterOptionName, string>>>,
): Configuration {
  const { options } = configuration;
  const kept =
    options
      .find(({ id }) => id === bootstrapSetId)
      ?.pairs.filter(({ name = '' }) => !Object.hasOwn(values, findOption(clusterOptions, name)?.name ?? name)) ?? [];
  const added = Object.entries(values).map(([name, value]) => ({ id: `${bootstrapSetId}-${name}`, name, value }));
  const others = options.filter(({ id }) => id !== bootstrapSetId);
  return { ...configuration, options: [{ id: bootstrapSetId, pairs: [...added, ...kept] }, ...others] };
}
