/** Recognizes the standby checks whose failure proves that a server cannot start. */
import { type Configuration, resourcesWithin, unconditionalValues } from '@systole/cib';
import { standbyChecks } from './recipes.ts';

/** Whether a resource's standby check is a server's own configuration test. A custom check may fail although the server would start. */
export function hasConfigurationTest({ resources }: Configuration, resource: string): boolean {
  const { meta = [] } = resources.flatMap(resourcesWithin).find(({ id }) => id === resource) ?? {};
  const command = unconditionalValues(meta).get('standby-check');
  return standbyChecks.values().some(({ check }) => check === command);
}
