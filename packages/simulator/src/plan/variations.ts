/** Optional plan features, selected by command-line flags, and how `--mixed` combines them. */
import { share } from '../determinism/random-choices.ts';
import type { WitnessKind } from './settings.ts';

/** Features that few or no seeds have by default, and that a flag enables for all seeds. */
export const variations = [
  { flag: 'fence-disks', limit: 'hasFenceDisks', text: 'every cluster fences through shared disks' },
  { flag: 'reconfigured', limit: 'isReconfigured', text: 'operators change running resources in every cluster' },
  {
    flag: 'migrations',
    limit: 'hasMigrations',
    text: 'a live migration is interrupted in every cluster',
  },
  { flag: 'alerts', limit: 'hasAlerts', text: 'every cluster has alerts configured' },
  { flag: 'remotes', limit: 'hasRemotes', text: 'every cluster has remote nodes' },
  { flag: 'guests', limit: 'hasGuests', text: 'every cluster has guest nodes' },
  { flag: 'bundles', limit: 'hasBundles', text: 'every cluster has a bundle with a primitive inside' },
  { flag: 'grace', limit: 'hasGrace', text: 'every cluster has a fencing grace period' },
  { flag: 'locks', limit: 'hasLocks', text: 'every cluster has a cluster file system with shared locks' },
  { flag: 'corosync', limit: 'hasCorosync', text: "every cluster's messages go through Corosync" },
  { flag: 'copies', limit: 'hasCopies', text: 'a machine is cloned and the clone powered on in every cluster' },
  {
    flag: 'outdated',
    limit: 'hasOutdated',
    text: 'in every cluster, a node misses changes and boots before the node that has them',
  },
  {
    flag: 'devices',
    limit: 'hasDevices',
    text: 'every cluster has a quorum device whose vote passes between partitions',
  },
  { flag: 'members', limit: 'isResized', text: 'operators add, remove and replace nodes in every cluster' },
  {
    flag: 'careless',
    limit: 'isCareless',
    text: 'an operator runs procedures at the worst moment; never with --mixed',
  },
  {
    flag: 'power-faults',
    limit: 'hasPowerFaults',
    text: 'reboots are interrupted, or a device switches the wrong machine',
  },
  { flag: 'stop-all', limit: 'isStopped', text: 'every cluster is stopped as a whole, and started again' },
  { flag: 'mistakes', limit: 'hasMistakes', text: 'nothing fails, but an operator makes configuration mistakes' },
  { flag: 'unfenced', limit: 'isUnfenced', text: 'no cluster has fencing, and no fault keeps a node from stopping' },
  { flag: 'ignore-quorum', limit: 'ignoresQuorum', text: 'every cluster has no-quorum-policy=ignore' },
  { flag: 'quorum-changes', limit: 'changesQuorum', text: 'votes, tie breakers and the quorum device change online' },
  { flag: 'reboots', limit: 'hasReboots', text: 'all nodes run "node reboot" at once, with good and bad updates' },
  { flag: 'self-healing', limit: 'isSelfHealing', text: 'applications crash or cannot start, and nobody cleans up' },
  {
    flag: 'deploys',
    limit: 'hasDeploys',
    text: 'a hot standby service gets good and bad releases, by commands that overlap or are killed',
  },
  { flag: 'rolls', limit: 'hasRolls', text: 'a hot standby is edited and restarted, with good and bad values' },
  {
    flag: 'services',
    limit: 'hasServices',
    text: 'service commands, rolls, a volume and clients meet, with --needs and hand-written constraints',
  },
  { flag: 'databases', limit: 'hasDatabase', text: 'a client writes to a replicated database' },
  { flag: 'volumes', limit: 'hasVolume', text: 'a service writes to a replicated volume' },
  {
    flag: 'fast-failover',
    limit: 'hasFastFailover',
    text: 'a service on a volume fails over before its node is fenced',
  },
  {
    flag: 'hot-standby',
    limit: 'hasHotStandby',
    text: 'an address follows a stateless service that runs on every node',
  },
  { flag: 'clients', limit: 'hasClients', text: 'services pass their checks while clients cannot connect' },
  {
    flag: 'health-checks',
    limit: 'hasHealthChecks',
    text: 'applications warm up, hang, and share a dependency that fails',
  },
  { flag: 'failovers', limit: 'isFailover', text: 'every plan is one short failover with a complication' },
  {
    flag: 'watchdog-faults',
    limit: 'hasWatchdogFaults',
    text: 'a machine is suspended with its watchdog, or graceful shutdowns cost quorum',
  },
  { flag: 'situations', limit: 'hasSituation', text: 'every cluster meets a situation that needs a safety mechanism' },
  { flag: 'loss-drill', limit: 'hasLossDrill', text: 'every run tests a prediction of the resilience analysis' },
] as const;

/**
 * Each variation is enabled by its `limit`. `careless` excludes all other variations. The plans of `power-faults`,
 * `quorum-changes`, `reboots`, `self-healing`, `health-checks`, `hot-standby`, `clients`, `deploys`, `rolls`, `volumes`, `databases`, `fast-failover`, `watchdog-faults` and `failovers`
 * ignore all other limits, and those of `services` all but `grace` and `alerts`. `copies` and `devices` need several
 * nodes, and `situations` a cluster of a fixed size.
 */
export interface PlanLimits extends Readonly<Partial<Record<(typeof variations)[number]['limit'], boolean>>> {
  /** Maximum length of the fault phase, in milliseconds. */
  readonly faultsMs: number;
  readonly nodesMax: number;
  /** Every cluster has this kind of witness. */
  readonly witness?: WitnessKind;
}

/** The probability of each variation in a mixed seed, which gives about three per seed. */
const MIXED_SHARE = 0.25;

/** The variations that disable other laws or faults are rarer, and those that only add a phase are more frequent. */
const otherShares: Readonly<Partial<Record<(typeof variations)[number]['flag'], number>>> = {
  // Some situations exclude these three.
  remotes: 0.33,
  guests: 0.33,
  bundles: 0.33,
  members: 0.08,
  'power-faults': 0.08,
  careless: 0,
  reboots: 0,
  'self-healing': 0,
  'health-checks': 0,
  'hot-standby': 0,
  clients: 0,
  deploys: 0,
  rolls: 0,
  volumes: 0,
  databases: 0,
  'fast-failover': 0,
  services: 0,
  'watchdog-faults': 0,
  'stop-all': 0.08,
  mistakes: 0.08,
  unfenced: 0.08,
  'ignore-quorum': 0.08,
  'quorum-changes': 0.05,
  failovers: 0.15,
  situations: 0.9,
  'loss-drill': 0.6,
};

/** `limits` plus the variations that this seed chooses. */
export function mixedLimits(seed: number, limits: PlanLimits): PlanLimits {
  const drawn = variations.filter(({ flag }) => share(seed, 'mixed', flag) < (otherShares[flag] ?? MIXED_SHARE));
  // A plan of services excludes most other variations, so it takes regular turns.
  const services = seed % 6 === 5 && { hasServices: true };
  return { ...limits, ...services, ...Object.fromEntries(drawn.map(({ limit }) => [limit, true])) };
}
