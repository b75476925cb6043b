/** Machine numbers above this one, up to the guest nodes, are remote nodes: 31 is `r1`. */
export const firstRemote = 30;

/**
 * Machine numbers above this one, up to the copies, are guest nodes, which run as a service of a member: 36 is `g1`.
 */
export const firstGuest = 35;

/** Machine numbers above this one are bundle replicas: 901 is `bundle-0`. */
export const firstReplica = 900;

/** The id of the bundle. A simulated cluster has at most one. */
export const bundleId = 'bundle';

/** Machine numbers above this one are further remote nodes: 1010 is `r10`. */
export const furtherRemotes = 1000;
const beforeGuests = firstGuest - firstRemote;

/** The machine numbers of a cluster's `count` remote nodes. */
export const remoteMachines = (count = 0): readonly number[] =>
  Array.from({ length: count }, (_, index) => (index < beforeGuests ? firstRemote : furtherRemotes) + 1 + index);

/** The machine numbers from 1 to `count`. */
export const firstMachines = (count: number): readonly number[] =>
  Array.from({ length: count }, (_, index) => index + 1);
