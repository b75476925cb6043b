/** Lint checks for the meta attribute `health-check`. */
import { type Configuration, healthChecks, resourcesWithin } from '@systole/cib';
import { type Finding, values } from './finding.ts';

/** The check of each primitive that has one. Rules are ignored. */
export const configuredChecks = (configuration: Configuration): ReadonlyMap<string, string> =>
  healthChecks(configuration, (sets) => values(sets, 'health-check'));

export function unusedChecks(configuration: Configuration, checks: ReadonlyMap<string, string>): readonly Finding[] {
  const used = new Set(['', ...checks.values()]);
  const owners = configuration.resources.flatMap(resourcesWithin).filter(({ kind }) => kind !== 'template');
  return [{ id: 'rsc_defaults', meta: configuration.resourceDefaults }, ...owners]
    .filter(({ meta }) => !used.has(values(meta, 'health-check')?.trim() ?? ''))
    .map(({ id }) => ({
      code: 'check.unused',
      fields: [id],
      level: 'warning',
      text: `the health-check of ${id} applies to no resource`,
      advice: 'set it on a primitive, or on a group whose last member has no check of its own',
    }));
}
