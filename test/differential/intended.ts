/** The intended differences from the latest release. `packages/pe/DIFFERENCES.md` describes them under the same names. */
import type { Decision } from '@systole/pe';
import type { Difference } from './compare.ts';

interface Comparison extends Difference {
  readonly before: Decision;
  readonly after: Decision;
}

/** The cluster is idle under the release, and the current engine would interrupt something. */
const disruptsUpgrade = ({ aspect, details }: Difference): boolean =>
  aspect === 'idle' && details.some((line) => /^\+(?:stop|demote|migrate_to|reboot|off) /u.test(line));

type Test = (comparison: Comparison) => boolean;

/** Only these changes may interrupt an idle cluster. */
const corrections: Readonly<Record<string, Test>> = {};

const others: Readonly<Record<string, Test>> = {};

export const intendedKinds = Object.keys({ ...corrections, ...others });

/** The name of the first intended change that accounts for a difference. */
export const intentionOf = (comparison: Comparison): string | undefined =>
  Object.entries(disruptsUpgrade(comparison) ? corrections : { ...corrections, ...others }).find(([, test]) =>
    test(comparison),
  )?.[0];
