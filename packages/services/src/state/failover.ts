/** What the failover of a service waits for. */
import type { FailoverRequirements } from '@systole/api';
import {
  clusterOption,
  clusterWait,
  type Configuration,
  configuredNames,
  fastFailoversOf,
  type Lease,
  type RecoveryClass,
  recoveryOf,
  whyNotStateless,
} from '@systole/cib';
import { defined, formatDuration } from '@systole/kernel';

const waitOf = (configuration: Configuration): Pick<FailoverRequirements, 'waitsFor' | 'needsFencing'> => ({
  ...defined({ waitsFor: clusterWait(configuration) }),
  ...(clusterOption(configuration, 'fencing-enabled') && { needsFencing: true }),
});

/** The failover of a service that consists of these top-level resources. */
export function describeFailover(configuration: Configuration, ids: readonly string[]): FailoverRequirements {
  const fast = fastFailoversOf(configuration).find(({ service }) => ids.includes(service.name));
  if (fast?.service.volume !== undefined)
    return {
      recoveryClass: recoveryOf(configuration, fast.service.name).class,
      ...waitOf(configuration),
      reason: fast.obstacle ?? 'no node has a lease for it',
      isFast: false,
    };
  const withClass = (wanted: RecoveryClass): string | undefined =>
    ids.find((id) => recoveryOf(configuration, id).class === wanted);
  const slowest = withClass('exclusive') ?? withClass('dependent');
  if (slowest !== undefined) {
    return {
      recoveryClass: recoveryOf(configuration, slowest).class,
      ...waitOf(configuration),
      reason: whyNotStateless(configuration, slowest) ?? '',
    };
  }
  const names = configuredNames(configuration);
  const starts = ids
    .flatMap((id) => recoveryOf(configuration, id).startsAfter ?? [])
    .map(
      ({ order, other }) =>
        `${names.meaningOf(order) === undefined ? `the order ${order} starts it` : 'it starts'} after ${names.serviceOf(other)}`,
    );
  return { recoveryClass: 'stateless', reason: ['stateless', ...new Set(starts)].join('; ') };
}

/** The configuration only allows a fast failover. It also takes a lease from the active node, and a current copy on the other one. */
export function observedFailover(
  configured: FailoverRequirements,
  lease: Lease | undefined,
  hasOtherCopy: boolean,
): FailoverRequirements {
  if (configured.recoveryClass !== 'leased') return configured;
  if (!hasOtherCopy) return { ...configured, reason: 'its other copy is not known to be in sync' };
  if (lease === undefined) return configured;
  const waitsFor = `quorum and a lease of ${formatDuration(lease.durationMs)}`;
  return { ...configured, waitsFor, reason: 'fast failover', isFast: true };
}
