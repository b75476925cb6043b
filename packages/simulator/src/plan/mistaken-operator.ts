/** Plans in which nothing fails, but an operator makes a series of configuration mistakes. Law S27 checks them. */
import { between } from '../determinism/random-choices.ts';
import { operatorFault } from './fault.ts';
import { clusterStatements, line } from './mistakes.ts';
import type { FaultPlan, PlanEntry } from './fault-plan.ts';
import type { ClusterSettings } from './settings.ts';
import type { Statement } from './statement.ts';

/** Enough time for the initial start of all resources, including those on guest nodes. */
const startMs = 30_000;

/** How long an accepted mistake stays in the configuration. Mistakes are twice this time apart. */
export const mistakeLastsMs = 5000;

const primitive = (id: string, agent: string): Statement => ({
  keyword: 'primitive',
  id,
  subject: agent,
  lines: [
    line('params', `address=${id}/0`, 'value=0'),
    line('meta', 'resource-stickiness=100', 'failure-timeout=20s', 'target-role=Started', 'is-managed=true'),
    line('op monitor', 'interval=5s', 'timeout=3s', 'on-fail=restart'),
    line('op start', 'timeout=4s'),
    line('op stop', 'timeout=4s'),
  ],
});

/**
 * What the operator intends to configure. `edited` is already running; the agent of `added` cannot stop without its
 * address.
 */
export const intendedStatements: readonly Statement[] = [
  primitive('edited', 'ocf:sim:service'),
  primitive('added', 'ocf:sim:mount'),
  { keyword: 'location', id: 'edited-location', subject: 'edited n1', lines: [] },
  ...clusterStatements('n1'),
];

/** All resources are sticky, so that none moves merely to balance the load. */
export function mistakenOperatorPlan(seed: number, settings: ClusterSettings): FaultPlan {
  const common = { kind: 'primitive', members: [], migrationThreshold: 3 } as const;
  const resources = [
    ...settings.resources,
    { ...common, id: 'edited' },
    { ...common, id: 'dependent', with: 'edited' },
  ];
  const entries = Array.from({ length: between(3, 6, seed, 'mistakes') }, (_, index): PlanEntry => ({
    at: startMs + 2 * mistakeLastsMs * index,
    fault: operatorFault({ type: 'mistake', index }),
  }));
  return {
    seed,
    settings: { ...settings, resources: resources.map((one) => ({ ...one, stickiness: 100 })) },
    faultsMs: startMs + 2 * mistakeLastsMs * entries.length,
    entries,
  };
}
