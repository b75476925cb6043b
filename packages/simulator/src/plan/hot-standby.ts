/**
 * Plans with a hot standby clone and its address, under every kind of fencing. Instances crash or fail their checks, and
 * nodes are lost. Most clusters also run a resource with state, whose waits must not delay the address.
 *
 * Even seeds have faults of one node only, which must cost the clients no more than a failover.
 */
import { between, pick, share } from '../determinism/random-choices.ts';
import { type Fault, nodeFault, type Timed } from './fault.ts';
import { type FaultPlan, withEntries } from './fault-plan.ts';
import { type ClusterSettings, plainSettings, type ResourceSettings, startupMs } from './settings.ts';
import { withTies } from './ties.ts';

const FAULTS_MS = 90_000;

export function hotStandbyResources(warmUpMs: number): readonly ResourceSettings[] {
  const common = { members: [], stickiness: 100, migrationThreshold: 0, allowsDuplicates: true };
  return [
    { ...common, id: 'standby', kind: 'clone', warmUpMs, timeoutMs: warmUpMs + 10_000 },
    { ...common, id: 'address', kind: 'primitive', follows: 'standby' },
  ];
}

export function hotStandbySettings(seed: number): ClusterSettings {
  const nodes = between(2, 4, seed, 'standbyNodes');
  const quorum = nodes === 2 ? pick(['twoNode', 'arbiter'] as const, seed, 'standbyQuorum') : 'majority';
  // Both halves of a pair have quorum, so only a power switch can protect a resource with state there.
  const fencing = quorum === 'twoNode' ? 'device' : pick(['device', 'watchdog', 'none'], seed, 'standbyFencing');
  return {
    ...plainSettings,
    nodes,
    quorum,
    fencing: fencing !== 'none',
    ...(fencing === 'watchdog' && { watchdog: true }),
    ...(quorum === 'twoNode' && { fenceDelay: 'first' }),
    ...(share(seed, 'standbyGrace') < 0.7 && { graceMs: 15_000 }),
    ...(share(seed, 'standbyGateway') < 0.5 && { gateway: true }),
    selfHealing: true,
    loadMs: 5000,
    resources: [
      ...(share(seed, 'standbyBesideState') < 0.7 ? plainSettings.resources : []),
      ...hotStandbyResources(pick([0, 4000, 20_000], seed, 'standbyWarmUp')),
    ],
  };
}

export function hotStandbyFault(seed: number, nodes: number, index: number): Fault {
  const node = between(1, nodes, seed, 'standbyVictim', index);
  const forMs = pick([2000, 10_000, 40_000], seed, 'standbyFaultMs', index);
  const how = pick(['dies', 'fails', 'hangs', 'power', 'partition', 'leave'] as const, seed, 'standbyFault', index);
  if (how === 'power' || how === 'partition' || how === 'leave') return nodeFault(how, node, forMs);
  const where = share(seed, 'standbyShared', index) < 0.3 ? {} : { machine: node };
  const operation = how === 'dies' ? 'monitor' : 'health-check';
  return { kind: 'agent', fault: { kind: how, resource: 'standby-p', operation, ...where }, forMs };
}

const SICK_MS = 60_000;

const failingCheck = (machine: number, forMs: number): Fault => ({
  kind: 'agent',
  fault: { kind: 'fails', resource: 'standby-p', operation: 'health-check', machine },
  forMs,
});

const repeated = (everyMs: number, fault: Fault): readonly Timed[] =>
  Array.from({ length: Math.floor(SICK_MS / everyMs) }, (_, index) => [index * everyMs, fault]);

/** The ways in which one node can be sick for a minute. */
export const sicknesses = {
  deaf: (node) => [[0, { kind: 'obstacle', node, obstacle: 'dropsIncoming', forMs: SICK_MS }]],
  mute: (node) => [[0, { kind: 'obstacle', node, obstacle: 'dropsOutgoing', forMs: SICK_MS }]],
  filtered: (node) => [[0, { kind: 'obstacle', node, obstacle: 'filtered', forMs: SICK_MS }]],
  withoutHeartbeats: (node) => [[0, nodeFault('partition', node, SICK_MS)]],
  flappingCable: (node) => repeated(7000, { kind: 'obstacle', node, obstacle: 'unplugged', forMs: 3000 }),
  flappingCheck: (node) => repeated(11_000, failingCheck(node, 5500)),
  /** Only its kernel still works, and answers ARP. */
  hung: (node) => [
    [0, nodeFault('crash', node, SICK_MS)],
    [0, failingCheck(node, SICK_MS)],
  ],
  /** Like a node that was removed, or that gets another address from DHCP. */
  bootsAlone: (node) => [
    [0, nodeFault('power', node, 5000)],
    [100, nodeFault('partition', node, SICK_MS)],
  ],
} satisfies Readonly<Record<string, (node: number) => readonly Timed[]>>;

function sickNodePlan(seed: number, settings: ClusterSettings): FaultPlan {
  const node = between(1, settings.nodes, seed, 'sickNode');
  const start = startupMs(settings) + between(45_000, 50_000, seed, 'sickAt');
  // Without a third party, the halves of a pair cannot tell which of them is behind a filter.
  const { filtered, ...others } = sicknesses;
  const isFiltered = settings.gateway === true && share(seed, 'sickBehindFilter') < 0.25;
  const faults: readonly Timed[] = (isFiltered ? filtered : pick(Object.values(others), seed, 'sickness'))(node);
  const entries = faults.map(([ms, fault]) => ({ at: start + ms, fault }));
  return withEntries({ seed, settings, faultsMs: start + SICK_MS + 10_000, entries: [] }, entries);
}

export function hotStandbyPlan(seed: number): FaultPlan {
  if (seed % 2 === 0) return sickNodePlan(seed, hotStandbySettings(seed));
  const settings = withTies(hotStandbySettings(seed), seed);
  const entries = Array.from({ length: between(1, 5, seed, 'standbyFaults') }, (_, index) => ({
    at: startupMs(settings) + between(10_000, FAULTS_MS * 0.7, seed, 'standbyFaultAt', index),
    fault: hotStandbyFault(seed, settings.nodes, index),
  }));
  return withEntries({ seed, settings, faultsMs: startupMs(settings) + FAULTS_MS, entries: [] }, entries);
}
