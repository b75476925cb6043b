/**
 * Decides when the policy engine needs another warm-up. A warm-up costs at least one whole decision on every member, so it must not
 * follow each small change: the code that it compiled stays compiled.
 */
import { allPrimitives, type Configuration } from '@systole/cib';

/** A configuration whose size has changed by more than this share is likely to exercise code that has not run yet. */
const changedShare = 0.1;

const sizeOf = ({ resources, constraints }: Configuration): number =>
  allPrimitives(resources).length + constraints.length;

/** `warmed`: the configuration of the last warm-up, if there was one. */
export const needsWarmUp = (warmed: Configuration | undefined, current: Configuration): boolean =>
  warmed === undefined || Math.abs(sizeOf(current) - sizeOf(warmed)) > changedShare * sizeOf(warmed);
