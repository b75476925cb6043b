/** Decides whether a command has caused a failed restart of a hot standby. An unrelated command must not fail because of one. */
import type { Cib, Configuration } from '@systole/cib';
import { affectedBy } from '../decision/remaining-actions.ts';

/** Tells whether the difference between two configurations can restart a clone. */
export function mayRestart({ configuration: before }: Cib, { configuration: after }: Cib): (clone: string) => boolean {
  const shared = ({ resources, resourceDefaults, operationDefaults }: Configuration): string =>
    JSON.stringify([resources.filter(({ kind }) => kind === 'template'), resourceDefaults, operationDefaults]);
  if (shared(before) !== shared(after)) return () => true;
  const same = new Set(before.resources.map((one) => JSON.stringify(one)));
  const changed = after.resources.filter((one) => one.kind === 'clone' && !same.has(JSON.stringify(one)));
  return restartsWith(
    after,
    changed.map(({ id }) => id),
  );
}

/** Tells whether a restart of these resources can restart a clone. */
export function restartsWith(configuration: Configuration, ids: readonly string[]): (clone: string) => boolean {
  const isAffected = affectedBy(configuration, ids);
  return (resource) => isAffected({ operation: 'restart', resource });
}
