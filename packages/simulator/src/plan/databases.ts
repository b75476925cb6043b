/** Plans for a database that replicates to all other nodes. Faults come in bursts, so that the second one meets an election or a rejoin. */
import type { Guarantee } from '@systole/ra/replication/record';
import { between, pick, share } from '../determinism/random-choices.ts';
import { type Fault, nodeFault } from './fault.ts';
import { type FaultPlan, withEntries } from './fault-plan.ts';
import { type ClusterSettings, plainSettings } from './settings.ts';

export const databaseIds = { clone: 'store', primitive: 'store-p' } as const;

/** The agent's default `max_lag`, and the recipe's interval of the primary's monitor. */
export const databaseMaxLagMs = 10_000;
export const databaseMonitorMs = 2000;

const BURST_MS = 40_000;

export const databaseSettings = (database: Guarantee, nodes: number): ClusterSettings => ({
  ...plainSettings,
  nodes,
  ...(nodes === 2 && { quorum: 'twoNode', fenceDelay: 'first' }),
  database,
  loadMs: 5000,
  resources: [{ id: databaseIds.clone, kind: 'promotable', members: [], stickiness: 100, migrationThreshold: 0 }],
});

function faultFor(seed: number, nodes: number, key: string): Fault {
  const node = between(1, nodes, seed, 'databaseVictim', key);
  const forMs = pick([300, 2000, 7000, 20_000, 35_000], seed, 'databaseFaultMs', key);
  const faults: readonly Fault[] = [
    ...(['power', 'power', 'partition', 'crash', 'pause', 'leave', 'leave'] as const).map((kind) =>
      nodeFault(kind, node, forMs),
    ),
    ...(['killed', 'killed', 'frozen', 'disconnected', 'lagging', 'rejoined'] as const).map(
      (what) => ({ kind: 'database', what, node, forMs }) as const,
    ),
    { kind: 'powerAll', forMs },
    { kind: 'slowSubmissions', node, lagMs: 200, forMs },
  ];
  return pick(faults, seed, 'databaseFault', key);
}

export function databasePlan(seed: number): FaultPlan {
  const guarantee = share(seed, 'databaseKind') < 0.5 ? 'synchronous' : 'asynchronous';
  const settings = databaseSettings(guarantee, pick([2, 3, 3, 4], seed, 'databaseNodes'));
  const starts = Array.from({ length: between(1, 2, seed, 'databaseBursts') }, (_, index) => 10_000 + index * BURST_MS);
  const entries = starts.flatMap((start) =>
    Array.from({ length: between(1, 4, seed, 'databaseBurst', start) }, (_, index) => ({
      at: start + between(0, 20_000, seed, 'databaseFaultAt', start, index),
      fault: faultFor(seed, settings.nodes, `${start} ${index}`),
    })),
  );
  return withEntries({ seed, settings, faultsMs: 10_000 + starts.length * BURST_MS, entries: [] }, entries);
}
