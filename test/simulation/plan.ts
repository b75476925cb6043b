/** Hand-written fault plans. The defaults are three nodes and one service; fault times are in seconds. */
import { type Fault, type FaultPlan, planFor } from '@systole/simulator';

const { hints: _drawn, ...base } = planFor(1).settings;

export function plan(
  faults: readonly (readonly [at: number, fault: Fault])[],
  settings: Partial<FaultPlan['settings']> = {},
): FaultPlan {
  const resources = [
    { id: 'web0', kind: 'primitive', members: [], stickiness: 1, migrationThreshold: 0, prefers: 2 } as const,
  ];
  return {
    seed: 1,
    settings: {
      ...base,
      nodes: 3,
      links: 1,
      multicast: false,
      fencing: true,
      watchdog: false,
      noQuorumPolicy: 'freeze',
      quorum: 'majority',
      resources,
      loadMs: 200,
      isSealed: false,
      ...settings,
    },
    faultsMs: Math.max(12_000, ...faults.map(([at]) => at * 1000 + 1000)),
    entries: faults.map(([at, fault]) => ({ at: at * 1000, fault })),
  };
}
