/** The intended differences from the latest release. `packages/pe/DIFFERENCES.md` describes them under the same names. */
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

const intended: Readonly<Record<string, Test>> = {};

export const intendedKinds = Object.keys(intended);

/** The name of the first intended change that accounts for a difference. None may interrupt an idle cluster. */
export const intentionOf = (comparison: Comparison): string | undefined =>
  disruptsUpgrade(comparison) ? undefined : Object.entries(intended).find(([, test]) => test(comparison))?.[0];
