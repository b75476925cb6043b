/** Features that a plan has only on request, and how `--mixed` combines them. */
import { share } from '../determinism/random-choices.ts';
import type { PlanLimits } from './plan-from-seed.ts';

/** What few seeds have or none, and all with this flag. */
export const variations = [
  { flag: 'fence-disks', limit: 'hasFenceDisks', text: 'every cluster fences through shared disks' },
  { flag: 'reconfigured', limit: 'isReconfigured', text: 'in every cluster operators change resources while they run' },
  {
    flag: 'migrations',
    limit: 'hasMigrations',
    text: 'in every cluster a virtual machine migrates, and is interrupted',
  },
  { flag: 'alerts', limit: 'hasAlerts', text: 'every cluster tells people of what happens' },
  { flag: 'remotes', limit: 'hasRemotes', text: 'every cluster has remote nodes' },
  { flag: 'guests', limit: 'hasGuests', text: 'every cluster has guest nodes: machines that are services of members' },
  { flag: 'bundles', limit: 'hasBundles', text: 'every cluster has a bundle with a primitive inside' },
  { flag: 'grace', limit: 'hasGrace', text: 'every cluster has a fencing grace period' },
  { flag: 'locks', limit: 'hasLocks', text: 'in every cluster kernels share the locks of a file system' },
  { flag: 'corosync', limit: 'hasCorosync', text: "every cluster's messages go through Corosync" },
  { flag: 'copies', limit: 'hasCopies', text: 'in every cluster a machine is copied, and the copy switched on' },
  {
    flag: 'outdated',
    limit: 'hasOutdated',
    text: 'in every cluster a node misses changes, and is back before the one that has them',
  },
  {
    flag: 'devices',
    limit: 'hasDevices',
    text: 'every cluster has a quorum device, whose vote passes from one part to another',
  },
  { flag: 'mistakes', limit: 'hasMistakes', text: 'nothing fails, but an operator makes configuration mistakes' },
  { flag: 'unfenced', limit: 'isUnfenced', text: 'no cluster has fencing, and no fault keeps a node from stopping' },
  { flag: 'ignore-quorum', limit: 'ignoresQuorum', text: 'every cluster has no-quorum-policy=ignore' },
] as const satisfies readonly { flag: string; limit: keyof PlanLimits; text: string }[];

/** How often a mixed seed has each variation: about three per seed. */
const MIXED_SHARE = 0.25;

/** Less often those that take laws or faults away from all the others. */
const RESTRICTING_SHARE = 0.08;
const restricting: ReadonlySet<string> = new Set(['mistakes', 'unfenced', 'ignore-quorum']);

/** `limits`, with the variations that this seed draws in addition. */
export function mixedLimits(seed: number, limits: PlanLimits): PlanLimits {
  const drawn = variations.filter(
    ({ flag }) => share(seed, 'mixed', flag) < (restricting.has(flag) ? RESTRICTING_SHARE : MIXED_SHARE),
  );
  return { ...limits, ...Object.fromEntries(drawn.map(({ limit }) => [limit, true])) };
}
