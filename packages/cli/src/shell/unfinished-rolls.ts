/** Finds the rolling restarts that a command has begun, and that the cluster has not finished. */
import type { RollingRestart, StatusReport } from '@systole/api';
import type { Cib, Configuration } from '@systole/cib';
import { affectedBy } from '@systole/diagnostics/decision/remaining-actions';

/** Tells whether the difference between two configurations can restart a clone. */
export function mayRestart({ configuration: before }: Cib, { configuration: after }: Cib): (clone: string) => boolean {
  const shared = ({ resources, resourceDefaults, operationDefaults }: Configuration): string =>
    JSON.stringify([resources.filter(({ kind }) => kind === 'template'), resourceDefaults, operationDefaults]);
  if (shared(before) !== shared(after)) return () => true;
  const same = new Set(before.resources.map((one) => JSON.stringify(one)));
  const changed = after.resources.filter((one) => one.kind === 'clone' && !same.has(JSON.stringify(one)));
  const isAffected = affectedBy(
    after,
    changed.map(({ id }) => id),
  );
  return (resource) => isAffected({ operation: 'restart', resource });
}

/** A roll that had stalled before is no reason for an unrelated command to fail. */
export function unfinishedRolls(
  { rollingRestarts = [] }: Pick<StatusReport, 'rollingRestarts'>,
  before: Cib,
  after: Cib,
): readonly RollingRestart[] {
  const isOwn = mayRestart(before, after);
  return rollingRestarts.filter(({ resource }) => isOwn(resource));
}
