/**
 * Plans in which self-healing services crash, cannot start or fail their health checks, on one node or on all, while nodes and DCs come and go.
 * Failures do not expire, and no operator cleans them up.
 */
import { between, pick, share } from '../determinism/random-choices.ts';
import { type AgentFault, type Fault, nodeFault } from './fault.ts';
import { type FaultPlan, type PlanEntry, withEntries } from './fault-plan.ts';
import { type ClusterSettings, plainSettings, startupMs } from './settings.ts';

const FAULTS_MS = 50_000;
/** Long enough to try every node several times. */
const CHECK_FAULTS_MS = 300_000;

function applicationFault(seed: number, nodes: number, index: number, at: number): readonly PlanEntry[] {
  const target = {
    resource: pick(['web0', 'web1', 'group2-a', 'group2-b', 'clone3-p', 'db4-p'], seed, 'failingResource', index),
    ...(share(seed, 'failingLocally', index) < 0.4 && { machine: between(1, nodes, seed, 'failingNode', index) }),
  };
  const crash: AgentFault = { ...target, kind: 'dies', operation: 'monitor' };
  const variants: readonly (readonly AgentFault[])[] = [
    [crash],
    [{ ...crash, kind: 'lies' }],
    [crash, { ...target, kind: 'fails', operation: 'start' }],
    [crash, { ...target, kind: 'hangs', operation: 'start' }],
    [crash, { ...target, kind: 'fails', operation: 'promote' }],
  ];
  const forMs = between(3000, FAULTS_MS, seed, 'failingMs', index);
  return pick(variants, seed, 'failingHow', index).map((fault) => ({ at, fault: { kind: 'agent', fault, forMs } }));
}

function machineFault(seed: number, nodes: number, index: number): Fault {
  const node = between(1, nodes, seed, 'failingVictim', index);
  const forMs = pick([300, 3000, 15_000], seed, 'failingVictimMs', index);
  const kind = pick(['power', 'crash', 'leave', 'partition'] as const, seed, 'failingVictimHow', index);
  return nodeFault(kind, node, forMs);
}

export function failingApplicationsPlan(seed: number): FaultPlan {
  const nodes = between(3, 4, seed, 'failingNodes');
  const tuned = (id: string) => ({
    id,
    members: [],
    stickiness: pick([0, 100], seed, 'failingStickiness', id),
    migrationThreshold: pick([0, 0, 1, 3], seed, 'failingThreshold', id),
    ...(share(seed, 'failingPrefers', id) < 0.5 && { prefers: between(1, nodes, seed, 'failingHome', id) }),
  });
  const settings: ClusterSettings = {
    ...plainSettings,
    nodes,
    selfHealing: true,
    alerts: true,
    ...(share(seed, 'fixedScores') < 0.3 && { hasFixedScores: true }),
    resources: [
      { ...tuned('web0'), kind: 'primitive' },
      { ...tuned('web1'), kind: 'primitive', with: 'web0' },
      { ...tuned('group2'), kind: 'group', members: ['group2-a', 'group2-b'] },
      { ...tuned('clone3'), kind: 'clone' },
      { ...tuned('db4'), kind: 'promotable' },
    ],
    loadMs: 5000,
  };
  const timeOf = (name: string, index: number): number =>
    startupMs(settings) + between(0, FAULTS_MS * 0.7, seed, name, index);
  const applications = Array.from({ length: between(1, 4, seed, 'failingCount') }, (_, index) =>
    applicationFault(seed, nodes, index, timeOf('failingAt', index)),
  );
  const machines = Array.from({ length: between(0, 2, seed, 'failingVictims') }, (_, index) => ({
    at: timeOf('failingVictimAt', index),
    fault: machineFault(seed, nodes, index),
  }));
  const faultsMs = startupMs(settings) + FAULTS_MS;
  return withEntries({ seed, settings, faultsMs, entries: [] }, [...applications.flat(), ...machines]);
}

/** The same services, with warm-up times and a shared dependency. `web1` has no check and depends on `web0`. */
export function failingChecksPlan(seed: number): FaultPlan {
  const { settings: plain } = failingApplicationsPlan(seed);
  const resources = plain.resources.map((one) => ({
    ...one,
    ...(one.id !== 'web1' && { warmUpMs: pick([0, 1000, 4000], seed, 'warmUp', one.id), timeoutMs: 15_000 }),
  }));
  const settings = { ...plain, resources };
  const checked = ['web0', 'group2-b', 'clone3-p', 'db4-p'];
  const timeOf = (name: string, index: number): number =>
    startupMs(settings) + between(10_000, 60_000, seed, name, index);
  const checks = Array.from({ length: between(1, 3, seed, 'checkFaults') }, (_, index): readonly PlanEntry[] => {
    const isShared = share(seed, 'checkShared', index) < 0.6;
    const kind = pick(['fails', 'fails', 'hangs'] as const, seed, 'checkHow', index);
    const forMs = pick([2000, 20_000, CHECK_FAULTS_MS, CHECK_FAULTS_MS], seed, 'checkMs', index);
    const where = isShared ? {} : { machine: between(1, settings.nodes, seed, 'checkNode', index) };
    return checked.map((resource) => ({
      at: timeOf('checkAt', index),
      fault: { kind: 'agent', fault: { kind, resource, operation: 'health-check', ...where }, forMs },
    }));
  });
  const machines = Array.from({ length: between(0, 2, seed, 'failingVictims') }, (_, index) => ({
    at: timeOf('failingVictimAt', index),
    fault: machineFault(seed, settings.nodes, index),
  }));
  const faultsMs = startupMs(settings) + CHECK_FAULTS_MS;
  return withEntries({ seed, settings, faultsMs, entries: [] }, [...checks.flat(), ...machines]);
}
