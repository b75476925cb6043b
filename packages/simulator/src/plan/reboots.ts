/**
 * Plans in which all nodes run `systole node reboot` at the same moment. In some an update is bad, or so slow that another
 * node goes down meanwhile. Most have faults at random points of the rollout.
 */
import { between, pick, share } from '../determinism/random-choices.ts';
import { type Fault, operatorFault } from './fault.ts';
import { type FaultPlan, type PlanEntry, withEntries } from './fault-plan.ts';
import { firstMachines } from './machine-numbers.ts';
import type { RebootCommand } from './operator-command.ts';
import { type ClusterSettings, plainSettings, startupMs } from './settings.ts';

/** Enough for one node to drain, update, boot and wait for its replica. */
const NODE_MS = 32_000;
const SLOW_UPDATE_MS = 32_000;
const SLOW_SHARE = 0.4;
const FAULT_FREE_SHARE = 0.3;
const DAEMON_ONLY_SHARE = 0.25;
const STALE_SHARE = 0.3;

const clusters = [
  { nodes: 3, quorum: 'majority' },
  { nodes: 3, quorum: 'majority', watchdog: true },
  { nodes: 4, quorum: 'majority' },
  { nodes: 2, quorum: 'twoNode', fenceDelay: 'first' },
  { nodes: 2, quorum: 'arbiter' },
  { nodes: 2, quorum: 'arbiter', witness: 'disk' },
  { nodes: 2, quorum: 'arbiter', witness: 'http' },
] as const;

const rebootOf = (seed: number, node: number, more: Partial<RebootCommand> = {}): Fault => {
  const update = pick(['works', 'works', 'works', 'works', 'fails', 'breaks'] as const, seed, 'rebootUpdate');
  const updateMs = between(0, 4000, seed, 'rebootUpdateMs', node);
  const restartsDaemon = share(seed, 'rebootDaemonOnly', node) < DAEMON_ONLY_SHARE;
  return operatorFault({ type: 'reboot', node, updateMs, update, restartsDaemon, ...more });
};

function faultOf(seed: number, nodes: number, index: number): Fault {
  const node = between(1, nodes, seed, 'rebootVictim', index);
  const forMs = pick([300, 3000, 15_000, 50_000], seed, 'rebootFaultMs', index);
  const faults: readonly Fault[] = [
    { kind: 'power', node, forMs },
    { kind: 'crash', node, forMs: Math.min(forMs, 3000) },
    { kind: 'pause', node, forMs: Math.min(forMs, 3000) },
    { kind: 'partition', side: [node], forMs },
    { kind: 'leave', node, forMs },
    { kind: 'diskSlow', node, flushMs: 400, forMs },
    { kind: 'agent', fault: { kind: 'fails', resource: 'web0', operation: 'start', machine: node }, forMs },
    // A timer fires again, or an operator resumes the rollout and loses the session.
    rebootOf(seed, node),
    rebootOf(seed, node, { killedAfterMs: forMs }),
  ];
  return pick(faults, seed, 'rebootFault', index);
}

/** One node starts a slow update, and another one goes down during it. */
function slowUpdate(seed: number, nodes: number, at: number): readonly PlanEntry[] {
  const node = between(1, nodes, seed, 'rebootSlowNode');
  const kind = pick(['power', 'leave'] as const, seed, 'rebootSlowFault');
  const forMs = pick([15_000, 35_000, 80_000], seed, 'rebootSlowFaultMs');
  return [
    { at, fault: rebootOf(seed, node, { updateMs: SLOW_UPDATE_MS }) },
    { at: at + between(0, 14_000, seed, 'rebootSlowFaultAt'), fault: { kind, node: (node % nodes) + 1, forMs } },
  ];
}

/** The replicas on all nodes, or on all but one, are stale for a part of the rollout. */
function staleReplicas(seed: number, nodes: number, at: number): PlanEntry {
  const spared = between(1, 2 * nodes, seed, 'rebootStaleSpared');
  const fault: Fault = {
    kind: 'replication',
    resource: 'db1-p',
    nodes: firstMachines(nodes).filter((node) => node !== spared),
    keepsScore: share(seed, 'rebootStaleScore') < 0.5,
    forMs: between(10_000, nodes * NODE_MS, seed, 'rebootStaleMs'),
  };
  return { at, fault };
}

export function rebootPlan(seed: number): FaultPlan {
  const common = { members: [], stickiness: 100, migrationThreshold: 0 };
  const settings: ClusterSettings = {
    ...plainSettings,
    ...pick(clusters, seed, 'rebootCluster'),
    resources: [
      { ...common, id: 'web0', kind: 'primitive' },
      { ...common, id: 'db1', kind: 'promotable' },
    ],
    loadMs: 3000,
  };
  const { nodes } = settings;
  const at = startupMs(settings);
  const slow = share(seed, 'rebootSlow') < SLOW_SHARE ? slowUpdate(seed, nodes, at) : [];
  const rolloutAt = slow.length === 0 ? at : at + SLOW_UPDATE_MS;
  const faultsMs = rolloutAt + nodes * NODE_MS;
  const commands = Array.from({ length: nodes }, (_, index): PlanEntry => ({
    at: rolloutAt,
    fault: rebootOf(seed, index + 1),
  }));
  const count = share(seed, 'rebootFaultFree') < FAULT_FREE_SHARE ? 0 : between(1, 4, seed, 'rebootFaults');
  const faults = Array.from({ length: count }, (_, index) => ({
    at: at + between(0, nodes * NODE_MS * 0.6, seed, 'rebootFaultAt', index),
    fault: faultOf(seed, nodes, index),
  }));
  const stale = share(seed, 'rebootStale') < STALE_SHARE ? [staleReplicas(seed, nodes, at)] : [];
  return withEntries({ seed, settings, faultsMs, entries: commands }, [...slow, ...stale, ...faults]);
}
