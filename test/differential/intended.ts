/** The intended differences from the latest release. `packages/pe/DIFFERENCES.md` describes them under the same names. */
import { unclaimedAddress } from '@systole/cib';
import type { Decision } from '@systole/pe';
import type { Difference } from './compare.ts';

interface Comparison extends Difference {
  readonly before: Decision;
  readonly after: Decision;
}

type Test = (comparison: Comparison) => boolean;

/** The cluster is idle under the release, and the current engine would interrupt something. */
const disruptsUpgrade = ({ aspect, details }: Difference): boolean =>
  aspect === 'idle' && details.some((line) => /^\+(?:stop|demote|migrate_to|reboot|off) /u.test(line));

/** Only these changes may interrupt an idle cluster. */
const corrections: Readonly<Record<string, Test>> = {
  'A default does not let a promoted role skip fencing': ({ before, after }) =>
    after.clusterState.primitives.some(
      ({ id, isPromotable, recoveryClass }) =>
        isPromotable &&
        recoveryClass === 'exclusive' &&
        before.clusterState.primitives.some((one) => one.id === id && one.recoveryClass !== 'exclusive'),
    ),
};

const others: Readonly<Record<string, Test>> = {
  'An unclaimed address goes to a running instance, as a last resort': ({ after }) =>
    after.clusterState.nodes.some(({ attributes }) =>
      attributes.keys().some((name) => name.startsWith(unclaimedAddress.prefix)),
    ),
  'Redis receives the number of servers that can start': ({ aspect, details }) =>
    aspect === 'inputs' && details.every((line) => line.includes('meta.expected_instances=')),
};

export const intendedKinds = Object.keys({ ...corrections, ...others });

/** The name of the first intended change that accounts for a difference. */
export const intentionOf = (comparison: Comparison): string | undefined =>
  Object.entries(disruptsUpgrade(comparison) ? corrections : { ...corrections, ...others }).find(([, test]) =>
    test(comparison),
  )?.[0];
