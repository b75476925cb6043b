/**
 * Plans in which an operator changes votes, the tie-breaking rule or the quorum device. Most changes are interrupted by a
 * crash, a power cut or a partition, and partitions in between test whatever mixture of settings was left behind.
 */
import { between, pick, share } from '../determinism/random-choices.ts';
import { type Fault, operatorFault } from './fault.ts';
import type { FaultPlan, PlanEntry } from './fault-plan.ts';
import type { OperatorCommand } from './operator-command.ts';
import { type ClusterSettings, plainSettings } from './settings.ts';

const ROUNDS = 5;
const ROUND_MS = 12_000;
/** Long enough for both sides to settle on their quorum, and for law S36 to judge them. */
const PARTITION_MS = 5000;

const clusters = [
  { nodes: 2, quorum: 'tieBreaker' },
  { nodes: 4, quorum: 'tieBreaker' },
  { nodes: 3, quorum: 'twoNode' },
  { nodes: 2, quorum: 'arbiter' },
] as const;

function commandFor(seed: number, { nodes, quorum }: ClusterSettings, round: number): OperatorCommand {
  // The third node repeatedly gains and loses its vote, as if it were added and removed.
  if (quorum === 'twoNode') return { type: 'votes', node: 3, votes: round % 2 };
  const kind = share(seed, 'quorumChange', round);
  if (kind < 0.2) {
    const node = between(2, nodes, seed, 'quorumNode', round);
    return { type: 'votes', node, votes: between(0, 2, seed, 'quorumVotes', round) };
  }
  if (quorum === 'arbiter' && kind < 0.8) return { type: 'quorumDevice', isOn: round % 2 === 1 };
  return { type: 'tieRule', rule: pick(['none', 'lowest', 'highest'] as const, seed, 'quorumRule', round) };
}

function roundOf(seed: number, settings: ClusterSettings, round: number): readonly PlanEntry[] {
  const at = 1000 + round * ROUND_MS;
  const node = between(1, settings.nodes, seed, 'quorumVictim', round);
  const side = settings.nodes === 4 ? [1, between(2, 4, seed, 'quorumSide', round)] : [node];
  const interruptions: readonly (readonly Fault[])[] = [
    [],
    [{ kind: 'crash', node, forMs: 500 }],
    [{ kind: 'power', node, forMs: 500 }],
    [{ kind: 'partition', side, forMs: 6000 }],
  ];
  const interruption = pick(interruptions, seed, 'quorumInterruption', round);
  // Files are written within milliseconds, or 300 ms on the slow disk. The base follows within a second.
  const afterMs = between(0, pick([8, 300, 1300], seed, 'quorumPhase', round), seed, 'quorumAfter', round);
  return [
    { at: at - 1, fault: { kind: 'diskSlow', node, flushMs: 150, forMs: 1500 } },
    { at, fault: operatorFault(commandFor(seed, settings, round)) },
    ...interruption.map((fault) => ({ at: at + afterMs, fault })),
    { at: at + 4500, fault: { kind: 'partition', side, forMs: PARTITION_MS } },
  ];
}

/** There is no fencing, which would end a split brain before it could be observed. */
export function quorumChangePlan(seed: number): FaultPlan {
  const cluster = pick(clusters, seed, 'quorumCluster');
  const settings: ClusterSettings = {
    ...plainSettings,
    ...cluster,
    fencing: false,
    resources: [{ id: 'web0', kind: 'primitive', members: [], stickiness: 1, migrationThreshold: 0 }],
  };
  const entries = Array.from({ length: ROUNDS }, (_, round) => roundOf(seed, settings, round)).flat();
  return { seed, settings, faultsMs: ROUNDS * ROUND_MS, entries };
}
