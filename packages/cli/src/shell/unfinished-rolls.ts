/** Finds the rolling restarts that a command has begun, and that the cluster has not finished. */
import type { RollingRestart, StatusReport } from '@systole/api';
import type { Cib, Configuration } from '@systole/cib';
import { affectedBy } from '@systole/diagnostics/decision/remaining-actions';

/** A roll that had stalled before is no reason for an unrelated command to fail. */
export function unfinishedRolls(
  { rollingRestarts = [] }: Pick<StatusReport, 'rollingRestarts'>,
  { configuration: before }: Cib,
  { configuration: after }: Cib,
): readonly RollingRestart[] {
  const shared = ({ resources, resourceDefaults, operationDefaults }: Configuration): string =>
    JSON.stringify([resources.filter(({ kind }) => kind === 'template'), resourceDefaults, operationDefaults]);
  if (shared(before) !== shared(after)) return rollingRestarts;
  const same = new Set(before.resources.map((one) => JSON.stringify(one)));
  const changed = after.resources.filter((one) => one.kind === 'clone' && !same.has(JSON.stringify(one)));
  const isAffected = affectedBy(
    after,
    changed.map(({ id }) => id),
  );
  return rollingRestarts.filter(({ resource }) => isAffected({ operation: 'restart', resource }));
}
