/** The boolean meta attributes that concern a whole service, whichever of its resources has them. */
import type { Configuration } from '../model/configuration.ts';
import { type Resource, resourcesWithin } from '../model/resources.ts';
import { clusterOption, metaAttribute, unconditionalValues } from '../options/read.ts';
import type { ServiceParts } from './services.ts';

const indexes = new WeakMap<Configuration['resources'], ReadonlyMap<string, Resource>>();

/** The values that the service's resources set, or else the default. */
export function serviceFlags(
  { resources, resourceDefaults }: Configuration,
  { ids }: ServiceParts,
  option: 'client-probes' | 'is-managed' | 'maintenance',
): readonly boolean[] {
  const byId = indexes.get(resources) ?? new Map(resources.flatMap(resourcesWithin).map((one) => [one.id, one]));
  indexes.set(resources, byId);
  const sets = ids.map((id) => unconditionalValues(byId.get(id)?.meta ?? [])).filter((meta) => meta.has(option));
  return (sets.length === 0 ? [unconditionalValues(resourceDefaults)] : sets).map((meta) =>
    metaAttribute(meta, option),
  );
}

export const isServiceManaged = (configuration: Configuration, service: ServiceParts): boolean =>
  !clusterOption(configuration, 'maintenance-mode') &&
  !serviceFlags(configuration, service, 'is-managed').includes(false) &&
  !serviceFlags(configuration, service, 'maintenance').includes(true);
