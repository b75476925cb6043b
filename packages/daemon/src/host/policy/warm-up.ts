/**
 * Decides when the policy engine needs another warm-up, and on what input. A warm-up costs at least one whole decision on every member,
 * so it must not follow each small change: the code that it compiled stays compiled.
 */
import { allPrimitives, type Cib, type Configuration } from '@systole/cib';
import { lost } from '@systole/crm';

/** A configuration whose size has changed by more than this share is likely to exercise code that has not run yet. */
const changedShare = 0.1;

const sizeOf = ({ resources, constraints }: Configuration): number =>
  allPrimitives(resources).length + constraints.length;

/** `warmed`: the configuration of the last warm-up, if there was one. */
export const needsWarmUp = (warmed: Configuration | undefined, current: Configuration): boolean =>
  warmed === undefined || Math.abs(sizeOf(current) - sizeOf(warmed)) > changedShare * sizeOf(warmed);

/**
 * Each round loses another node. A stable cluster needs no actions, so its own CIB would leave the code for fencing, recovery and
 * ordering uncompiled until the first failover.
 */
export function warmUpInput(cib: Cib, round: number): Cib {
  const { nodes } = cib.status;
  const state = nodes[round % nodes.length];
  return state === undefined ? cib : lost(cib, state.name ?? state.id);
}
