/**
 * Plans with a hot standby clone and its address, under every kind of fencing. Instances crash or fail their checks, and
 * nodes are lost. Most clusters also run a resource with state, whose waits must not delay the address.
 */
import { between, pick, share } from '../determinism/random-choices.ts';
import { type Fault, nodeFault } from './fault.ts';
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

function settingsFor(seed: number): ClusterSettings {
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
    selfHealing: true,
    loadMs: 5000,
    resources: [
      ...(share(seed, 'standbyBesideState') < 0.7 ? plainSettings.resources : []),
      ...hotStandbyResources(pick([0, 4000, 20_000], seed, 'standbyWarmUp')),
    ],
  };
}

function faultFor(seed: number, nodes: number, index: number): Fault {
  const node = between(1, nodes, seed, 'standbyVictim', index);
  const forMs = pick([2000, 10_000, 40_000], seed, 'standbyFaultMs', index);
  const how = pick(['dies', 'fails', 'hangs', 'power', 'partition', 'leave'] as const, seed, 'standbyFault', index);
  if (how === 'power' || how === 'partition' || how === 'leave') return nodeFault(how, node, forMs);
  const where = share(seed, 'standbyShared', index) < 0.3 ? {} : { machine: node };
  const operation = how === 'dies' ? 'monitor' : 'health-check';
  return { kind: 'agent', fault: { kind: how, resource: 'standby-p', operation, ...where }, forMs };
}

export function hotStandbyPlan(seed: number): FaultPlan {
  const settings = withTies(settingsFor(seed), seed);
  const entries = Array.from({ length: between(1, 5, seed, 'standbyFaults') }, (_, index) => ({
    at: startupMs(settings) + between(10_000, FAULTS_MS * 0.7, seed, 'standbyFaultAt', index),
    fault: faultFor(seed, settings.nodes, index),
  }));
  return withEntries({ seed, settings, faultsMs: startupMs(settings) + FAULTS_MS, entries: [] }, entries);
}
