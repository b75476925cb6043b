/** Plans in which everything that moves an ordinary service happens to one with local data. */
import { between, pick } from '../determinism/random-choices.ts';
import { type Fault, nodeFault, operatorFault, type Timed } from './fault.ts';
import { type FaultPlan, withEntries } from './fault-plan.ts';
import { exclusiveService } from './services.ts';
import { type ClusterSettings, plainSettings, startupMs } from './settings.ts';

/** Longer than a failover takes. */
const ABSENCE_MS = 15_000;
const ROUND_MS = 40_000;
const ROUNDS = 2;

export function localDataPlan(seed: number): FaultPlan {
  const node = between(1, 3, seed, 'dataNode');
  const other = (node % 3) + 1;
  const settings: ClusterSettings = {
    ...plainSettings,
    nodes: 3,
    selfHealing: true,
    loadMs: 5000,
    resources: [exclusiveService('notes', { program: 'unit', ip: '10.0.0.100', warmUpMs: 0, dataNode: node })],
  };
  const failingStart: Fault = {
    kind: 'agent',
    fault: { kind: 'fails', resource: 'notes-server', operation: 'start' },
    forMs: ABSENCE_MS,
  };
  const troubles: readonly (readonly Timed[])[] = [
    ...(['power', 'crash', 'leave'] as const).map((kind): readonly Timed[] => [[0, nodeFault(kind, node, ABSENCE_MS)]]),
    [[0, { kind: 'partition', side: [node], forMs: ABSENCE_MS }]],
    [
      [0, { kind: 'powerAll', forMs: 1000 }],
      [2000, nodeFault('power', node, ABSENCE_MS)],
    ],
    [
      [0, operatorFault({ type: 'standby', node })],
      [ABSENCE_MS, operatorFault({ type: 'online', node })],
    ],
    [
      [0, operatorFault({ type: 'move', resource: 'notes', node: other })],
      [ABSENCE_MS, operatorFault({ type: 'clear', resource: 'notes' })],
    ],
    [
      [0, failingStart],
      [1, nodeFault('leave', node, 2000)],
    ],
  ];
  const start = startupMs(settings) + 10_000;
  const entries = Array.from({ length: ROUNDS }, (_, round) => {
    // Consecutive seeds begin with each trouble in turn.
    const trouble = round === 0 ? troubles[seed % troubles.length] : pick(troubles, seed, 'dataTrouble');
    return (trouble ?? []).map(([ms, fault]) => ({ at: start + round * ROUND_MS + ms, fault }));
  });
  return withEntries({ seed, settings, faultsMs: start + ROUNDS * ROUND_MS, entries: [] }, entries.flat());
}
