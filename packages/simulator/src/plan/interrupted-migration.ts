/**
 * A virtual machine starts to migrate, and meanwhile the DC, the source node or the recorded history is disturbed. The
 * machine may also be moved again.
 */
import type { ClusterSettings } from './settings.ts';
import { type Fault, nodeFault, operatorFault, type Timed } from './fault.ts';
import { between, pick, share } from '../determinism/random-choices.ts';

/** Delays that fall within the memory copy, at the end of the agent's run, and in the second half of a migration. */
const gapsMs = [0, 100, 300, 900, 3000, 9000] as const;

const steps = [
  ...(['power', 'crash', 'power', 'crash', 'fence', 'fence', 'pause', 'partition'] as const),
  ...(['forget', 'forget', 'forgetHere', 'forgetHere', 'move', 'move', 'move', 'failedStop'] as const),
];

export function interruptedMigration(
  seed: number,
  { nodes, resources }: ClusterSettings,
  index: number,
): readonly Timed[] {
  const migrating = resources.filter(({ migrates }) => migrates === true);
  if (migrating.length === 0 || nodes < 2) return [];
  const { id: resource } = pick(migrating, seed, 'migrating', index);
  const others = resources.filter(({ id, kind }) => kind === 'primitive' && id !== resource);
  const moveTo = (...names: readonly (string | number)[]): Fault =>
    operatorFault({ type: 'move', resource, node: between(1, nodes, seed, 'migrateTo', index, ...names) });
  const count = between(1, 4, seed, 'migrationFaults', index);
  let at = 0;
  const happens = Array.from({ length: count }, (_, each): Timed => {
    at += pick(gapsMs, seed, 'migrationGap', index, each) + between(1, 300, seed, 'migrationGapMore', index, each);
    const node = between(1, nodes, seed, 'migrationNode', index, each);
    const forMs = pick([300, 2000, 8000], seed, 'migrationFor', index, each);
    const fault = (): Fault => {
      const step = pick(steps, seed, 'migrationFault', index, each);
      switch (step) {
        case 'power':
        case 'crash':
        case 'pause':
        case 'partition':
          return nodeFault(step, node, forMs);
        case 'fence':
          return operatorFault({ type: step, node, action: 'reboot' });
        case 'forget':
          return operatorFault({ type: 'refresh', resource });
        case 'forgetHere':
          return operatorFault({ type: 'refresh', resource, node });
        case 'move':
          return moveTo(each);
        case 'failedStop': {
          const other = others[0];
          if (other === undefined) return moveTo(each);
          return share(seed, 'migrationStop', index, each) < 0.5
            ? { kind: 'agent', fault: { kind: 'fails', resource: other.id, operation: 'stop' }, forMs: 8000 }
            : operatorFault({ type: 'stop', resource: other.id });
        }
      }
    };
    return [at, fault()];
  });
  return [[0, moveTo('first')], ...happens];
}
