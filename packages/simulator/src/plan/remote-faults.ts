/**
 * Faults that affect remote nodes: their connections, executors and machines, and the members that hold the
 * connections.
 */
import { between, pick, share } from '../determinism/random-choices.ts';
import type { PlanEntry } from './fault-plan.ts';
import { firstMachines } from './machine-numbers.ts';
import type { ClusterSettings } from './settings.ts';
import type { Fault } from './fault.ts';

const kinds = [
  'remoteCut',
  'remoteCut',
  'remoteCut',
  'remoteCrash',
  'remotePause',
  'remotePower',
  'crash',
  'power',
  'pause',
] as const;

/** `machines` lists the machine numbers of the remote nodes. */
export function remoteFaultsFor(
  seed: number,
  { nodes }: ClusterSettings,
  machines: readonly number[],
  faultsMs: number,
): readonly PlanEntry[] {
  if (machines.length === 0) return [];
  const members = firstMachines(nodes);
  const count = between(0, 6, seed, 'remoteFaults');
  return Array.from({ length: count }, (_, index): PlanEntry => {
    const at = between(0, faultsMs, seed, 'remoteFaultAt', index);
    const forMs = pick([300, 2000, 4000, 8000, 20_000], seed, 'remoteFaultFor', index);
    const remote = pick(machines, seed, 'remote', index);
    const node = pick(members, seed, 'remoteMember', index);
    const kind = pick(kinds, seed, 'remoteFault', index);
    const fault = (): Fault => {
      if (kind === 'crash' || kind === 'power' || kind === 'pause') return { kind, node, forMs };
      if (kind !== 'remoteCut') return { kind, remote, forMs };
      const cut =
        share(seed, 'remoteAll', index) < 0.4
          ? members
          : members.filter((each) => share(seed, 'remoteFrom', index, each) < 0.5);
      return { kind, remote, members: cut.length === 0 ? [node] : cut, forMs };
    };
    return { at, fault: fault() };
  });
}
