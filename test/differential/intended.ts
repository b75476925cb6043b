/** The intended differences from the latest release. `packages/pe/DIFFERENCES.md` describes them under the same names. */
import { type Decision, lacksFencing } from '@systole/pe';
import type { Difference } from './compare.ts';

interface Comparison extends Difference {
  readonly before: Decision;
  readonly after: Decision;
}

/** The cluster is idle under the release, and the current engine would interrupt something. */
const disruptsUpgrade = ({ aspect, details }: Difference): boolean =>
  aspect === 'idle' && details.some((line) => /^\+(?:stop|demote|migrate_to|reboot|off) /u.test(line));

type Test = (comparison: Comparison) => boolean;

/** Release 0.6.0 has the field `isStateless` in place of the recovery class. */
const hasNewStateless: Test = ({ before, after }) =>
  after.clusterState.primitives.some(
    ({ id, recoveryClass }) =>
      recoveryClass === 'stateless' &&
      Reflect.get(before.clusterState.instanceById.get(id) ?? {}, 'isStateless') === false,
  );

/** Only these changes may interrupt an idle cluster. */
const corrections: Readonly<Record<string, Test>> = {
  'More resources are managed without a fence device': (one) =>
    lacksFencing(one.after.clusterState.options) && hasNewStateless(one),
};

const others: Readonly<Record<string, Test>> = {
  'More resources are stateless': hasNewStateless,
  'Operations record that a resource is stateless': ({ aspect, details }) =>
    aspect === 'inputs' && details.every((line) => line.endsWith('meta.stateless=true')),
};

export const intendedKinds = Object.keys({ ...corrections, ...others });

/** The name of the first intended change that accounts for a difference. */
export const intentionOf = (comparison: Comparison): string | undefined =>
  Object.entries(disruptsUpgrade(comparison) ? corrections : { ...corrections, ...others }).find(([, test]) =>
    test(comparison),
  )?.[0];
