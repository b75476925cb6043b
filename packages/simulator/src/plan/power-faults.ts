/** Machines that never power on again, and fence devices that switch the wrong machine. */
import { byNumber } from '@systole/kernel';
import { between, pick, share } from '../determinism/random-choices.ts';
import { type Fault, operatorFault } from './fault.ts';
import type { FaultPlan, PlanEntry } from './fault-plan.ts';
import { firstMachines } from './machine-numbers.ts';
import { type ClusterSettings, plainSettings } from './settings.ts';

/** The share of ordinary seeds in which no fenced machine powers on until the faults end. */
const STAYS_OFF_SHARE = 0.15;
/** Long enough for two fencing attempts, a boot and a rejoin. */
const ROUND_MS = 45_000;

const staysOff = (forMs: number): readonly PlanEntry[] =>
  ['fence1', 'fence2'].map((device) => ({
    at: 0,
    fault: { kind: 'fence', fault: { kind: 'staysOff', device }, forMs },
  }));

export function withDeadMachines(plan: FaultPlan): FaultPlan {
  const { seed, settings, faultsMs, entries } = plan;
  if (!settings.fencing || share(seed, 'staysOff') >= STAYS_OFF_SHARE) return plan;
  return { ...plan, entries: [...staysOff(faultsMs), ...entries] };
}

/** Gets the node fenced while it is running: by an operator, or because it is cut off or paused for a while. */
function incident(seed: number, node: number, round: number): Fault {
  const forMs = between(3000, 8000, seed, 'powerIncidentMs', round);
  const faults: readonly Fault[] = [
    operatorFault({ type: 'fence', node, action: 'reboot' }),
    { kind: 'partition', side: [node], forMs },
    { kind: 'pause', node, forMs },
  ];
  return pick(faults, seed, 'powerIncident', round);
}

/** One node is fenced three times through a device that switches another machine, or none. */
function miswiredEntries(seed: number, node: number, others: readonly number[]): readonly PlanEntry[] {
  const other = share(seed, 'miswiredOutside') < 0.4 ? {} : { other: pick(others, seed, 'miswiredTo') };
  return [
    {
      at: 0,
      fault: { kind: 'fence', fault: { kind: 'miswired', device: 'fence1', node, ...other }, forMs: 3 * ROUND_MS },
    },
    ...[0, 1, 2].map((round) => ({ at: 1000 + round * ROUND_MS, fault: incident(seed, node, round) })),
  ];
}

/** A node is fenced, and another is lost at about the time between the `off` and the `on`. */
function interruptedEntries(seed: number, node: number, others: readonly number[]): readonly PlanEntry[] {
  const rounds = [0, 1, 2].flatMap((round): readonly PlanEntry[] => {
    const at = 1000 + round * ROUND_MS;
    // The node with the lowest number usually runs the device.
    const lost =
      share(seed, 'powerLostFirst', round) < 0.7 ? (others[0] ?? node) : pick(others, seed, 'powerLost', round);
    const kind = pick(['power', 'crash'] as const, seed, 'powerLostHow', round);
    return [
      { at, fault: { kind: 'partition', side: [node], forMs: 4000 } },
      { at: at + between(500, 3000, seed, 'powerLostAt', round), fault: { kind, node: lost, forMs: 20_000 } },
    ];
  });
  return [...(share(seed, 'powerStaysOff') < 0.4 ? staysOff(ROUND_MS) : []), ...rounds];
}

/** Odd seeds have a miswired device; even seeds interrupt reboots. */
export function powerFaultPlan(seed: number): FaultPlan {
  const nodes = pick([3, 4, 5], seed, 'powerNodes');
  const node = between(1, nodes, seed, 'powerVictim');
  const others = firstMachines(nodes).filter((one) => one !== node);
  const isMiswired = seed % 2 === 1;
  const settings: ClusterSettings = {
    ...plainSettings,
    nodes,
    ...(isMiswired ? { isMiswired } : {}),
    resources: [{ id: 'web0', kind: 'primitive', members: [], stickiness: 0, migrationThreshold: 0, prefers: node }],
    loadMs: 0,
  };
  const entries = (isMiswired ? miswiredEntries : interruptedEntries)(seed, node, others);
  return { seed, settings, faultsMs: 3 * ROUND_MS, entries: entries.toSorted((a, b) => byNumber(a.at, b.at)) };
}
