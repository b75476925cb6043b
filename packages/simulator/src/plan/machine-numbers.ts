/** Machines from this number on, up to the guest nodes, are remote nodes: 31 is `r1`. */
export const firstRemote = 30;

/** From this one on, up to the copies, they are guest nodes, which run as a service of a member: 36 is `g1`. */
export const firstGuest = 35;

/** Beyond the copies they are replicas of the bundle: 901 is `bundle-0`. */
export const firstReplica = 900;

/** A cluster has one at most. */
export const bundleId = 'bundle';

/** What is beyond those are remote nodes, too: 1010 is `r10`. */
export const furtherRemotes = 1000;
const beforeGuests = firstGuest - firstRemote;

/** Those of a cluster that has so many. */
export const remoteMachines = (count = 0): readonly number[] =>
  Array.from({ length: count }, (_, index) => (index < beforeGuests ? firstRemote : furtherRemotes) + 1 + index);
