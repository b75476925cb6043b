/** What the failover of a service waits for. */
import type { FailoverRequirements } from '@systole/api';
import { clusterWait, type Configuration, type RecoveryClass, recoveryOf, whyNotStateless } from '@systole/cib';

/** The failover of a service that consists of these top-level resources. */
export function describeFailover(configuration: Configuration, ids: readonly string[]): FailoverRequirements {
  const withClass = (wanted: RecoveryClass): string | undefined =>
    ids.find((id) => recoveryOf(configuration, id).class === wanted);
  const slowest = withClass('exclusive') ?? withClass('dependent');
  if (slowest !== undefined) {
    const waitsFor = clusterWait(configuration);
    return {
      recoveryClass: recoveryOf(configuration, slowest).class,
      ...(waitsFor === undefined ? {} : { waitsFor }),
      reason: whyNotStateless(configuration, slowest) ?? '',
    };
  }
  const starts = ids
    .flatMap((id) => recoveryOf(configuration, id).startsAfter ?? [])
    .map(({ order, other }) => `the order ${order} starts it after ${other}`);
  return { recoveryClass: 'stateless', reason: ['stateless', ...new Set(starts)].join('; ') };
}
