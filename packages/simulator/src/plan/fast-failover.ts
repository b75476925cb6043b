/** Plans for a service that fails over on a lease. Its nodes are often paused or cut off for about as long as the protocol takes. */
import { between, pick, share } from '../determinism/random-choices.ts';
import { nodeFault } from './fault.ts';
import { type FaultPlan, type PlanEntry, withEntries } from './fault-plan.ts';
import { exclusiveService } from './services.ts';
import type { ClusterSettings } from './settings.ts';
import { burst, volumeIds, volumeSettings } from './volumes.ts';

const FIRST_MS = 25_000;
const ROUND_MS = 40_000;

export const fastFailoverSettings = (nodes: number): ClusterSettings => ({
  ...volumeSettings(nodes),
  fastFailoverMs: 500,
  resources: [exclusiveService(volumeIds.name, { program: 'command', ip: '10.0.0.101' })],
});

function briefLoss(seed: number, at: number): PlanEntry {
  const kind = pick(['pause', 'pause', 'partition', 'partition', 'crash', 'power'] as const, seed, 'leaseLoss', at);
  const node = at === FIRST_MS ? 1 : between(1, 2, seed, 'leaseVictim', at);
  return {
    at,
    fault: nodeFault(kind, node, between(300, pick([3000, 9000], seed, 'leaseScale', at), seed, 'leaseLossMs', at)),
  };
}

export function fastFailoverPlan(seed: number): FaultPlan {
  const settings: ClusterSettings = {
    ...fastFailoverSettings(pick([2, 3, 3], seed, 'leaseNodes')),
    fastFailoverMs: pick([500, 500, 2000], seed, 'leaseMs'),
    replicationNetwork: share(seed, 'leaseNetwork') < 0.5,
    watchdog: share(seed, 'leaseWatchdog') < 0.7,
    ...(share(seed, 'leaseGrace') < 0.5 && { graceMs: 5000 }),
  };
  const starts = Array.from({ length: between(1, 2, seed, 'leaseRounds') }, (_, index) => FIRST_MS + index * ROUND_MS);
  const entries = starts.flatMap((at) => [
    briefLoss(seed, at),
    ...(share(seed, 'leaseBurst', at) < 0.6 ? burst(seed, settings.nodes, at - 2000) : []),
  ]);
  return withEntries({ seed, settings, faultsMs: FIRST_MS + starts.length * ROUND_MS, entries: [] }, entries);
}
