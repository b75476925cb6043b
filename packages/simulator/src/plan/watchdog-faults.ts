/**
 * Plans for clusters that are fenced by a software watchdog. In odd seeds, a machine is suspended together with its watchdog.
 * In even seeds, graceful shutdowns cause a loss of quorum while a service stops slowly.
 */
import { between, pick, share } from '../determinism/random-choices.ts';
import { type Fault, type Timed } from './fault.ts';
import { type FaultPlan, withEntries } from './fault-plan.ts';
import { type ClusterSettings, plainSettings } from './settings.ts';

/** Time for the resources to start. */
const START_MS = 4000;
const FAULTS_MS = 32_000;
/** Twice as long as a watchdog waits on a node without quorum. */
const SLOW_STOP_MS = 8000;

function suspension(seed: number, host: number): readonly Timed[] {
  const forMs = pick([3000, 7000, 8500, 15_000, 15_000, 20_000], seed, 'suspendMs');
  const suspend: Fault = { kind: 'suspend', node: host, forMs, stopsClock: share(seed, 'stopsClock') < 0.5 };
  // A virtual machine may resume on another host, before its network is connected there.
  const cutOff: Fault = { kind: 'partition', side: [host], forMs: forMs + pick([1500, 9000], seed, 'cutMs') };
  return share(seed, 'resumesCutOff') < 0.4
    ? [
        [0, cutOff],
        [1, suspend],
      ]
    : [[1, suspend]];
}

function departures(seed: number, host: number, nodes: number): readonly Timed[] {
  const slow = { kind: 'long', resource: 'web0', operation: 'stop', ms: SLOW_STOP_MS } as const;
  const stays = share(seed, 'hostStays') < 0.8 ? host : 1 + (host % nodes);
  const leaving = Array.from({ length: nodes }, (_, index) => index + 1).filter((node) => node !== stays);
  return [
    [0, { kind: 'agent', fault: slow, forMs: 20_000 }],
    ...leaving.map((node): Timed => {
      const forMs = pick([2000, 15_000, 15_000], seed, 'downMs', node);
      return [1 + pick([0, 0, 3, 20, 300, 3000], seed, 'leaveAt', node), { kind: 'leave', node, forMs }];
    }),
  ];
}

export function watchdogFaultPlan(seed: number): FaultPlan {
  const nodes = pick([2, 3, 3, 3, 4, 5], seed, 'watchdogNodes');
  const host = between(1, nodes, seed, 'host');
  const common = { members: [], stickiness: 1000, migrationThreshold: 0, prefers: host, timeoutMs: 30_000 };
  const settings: ClusterSettings = {
    ...plainSettings,
    nodes,
    quorum: nodes === 2 ? 'arbiter' : 'majority',
    watchdog: true,
    noQuorumPolicy: pick(['stop', 'stop', 'freeze', 'demote'] as const, seed, 'watchdogPolicy'),
    ...(share(seed, 'watchdogGrace') < 0.5 && { graceMs: 4000 }),
    resources: [
      { ...common, id: 'web0', kind: 'primitive' },
      ...(share(seed, 'watchdogDatabase') < 0.5 ? [{ ...common, id: 'db', kind: 'promotable' } as const] : []),
    ],
    loadMs: 900,
  };
  const faults = seed % 2 === 1 ? suspension(seed, host) : departures(seed, host, nodes);
  const entries = faults.map(([ms, fault]) => ({ at: START_MS + ms, fault }));
  return withEntries({ seed, settings, faultsMs: START_MS + FAULTS_MS, entries: [] }, entries);
}
