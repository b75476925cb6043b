/** Compound faults for clusters with a witness. */
import { between, pick } from '../determinism/random-choices.ts';
import type { Fault } from './fault.ts';
import type { ClusterSettings } from './settings.ts';

/**
 * An HTTP server begins to ignore the conditions of writes, too recently for a periodic check to notice. The cluster then
 * splits, and the server stalls, so that both sides read the object before either has written it.
 */
export function witnessIgnoresConditions(
  seed: number,
  { witness, nodes }: ClusterSettings,
  index: number,
): readonly (readonly [ms: number, fault: Fault])[] {
  if (witness !== 'http') return [];
  const side = Array.from({ length: Math.floor(nodes / 2) }, (_, node) => node + 1);
  const forMs = pick([12_000, 20_000], seed, 'unconditionalFor', index);
  return [
    [0, { kind: 'witness', fault: { kind: 'unconditional' }, forMs: forMs + 5000 }],
    [0, { kind: 'witness', fault: { kind: 'hangs' }, forMs: between(2000, 3000, seed, 'unconditionalStall', index) }],
    [between(0, 500, seed, 'unconditionalSplit', index), { kind: 'partition', side, forMs }],
  ];
}
