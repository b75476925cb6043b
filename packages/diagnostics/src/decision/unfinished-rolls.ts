/** Finds the rolling restarts that a command has begun, and that the cluster has not finished. */
import type { RollingRestart } from '@systole/api';
import type { Configuration } from '@systole/cib';
import { affectedBy } from './remaining-actions.ts';

/** A roll that had stalled before is no reason for an unrelated command to fail. */
export function unfinishedRolls(
  rollingRestarts: readonly RollingRestart[],
  before: Configuration,
  after: Configuration,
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

export const describeUnfinishedRoll = ({ resource, outdated, failed }: RollingRestart): string =>
  `${resource} ${failed.length === 0 ? '' : `failed on ${failed.join(', ')}, and `}still has the old definition on ${outdated.join(', ')}`;
