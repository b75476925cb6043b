/** Plans in which nothing fails, and an operator makes one configuration mistake after another. Law S27 judges them. */
import { between } from '../determinism/random-choices.ts';
import { clusterStatements, line } from './mistakes.ts';
import type { Plan, PlanEntry } from './plan.ts';
import type { ClusterSettings } from './settings.ts';
import type { Statement } from './statement.ts';

/** Enough for the first start of all resources, also on guest nodes. */
const startMs = 30_000;

/** An accepted mistake stays in the configuration this long; the next one follows after twice that. */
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

/** What the operator means to configure. `edited` runs already; the agent of `added` cannot stop without its address. */
export const intendedStatements: readonly Statement[] = [
  primitive('edited', 'ocf:sim:service'),
  primitive('added', 'ocf:sim:mount'),
  { keyword: 'location', id: 'edited-location', subject: 'edited n1', lines: [] },
  ...clusterStatements('n1'),
];

/** All resources are sticky, so that none moves merely to balance the load. */
export function mistakenOperatorPlan(seed: number, settings: ClusterSettings): Plan {
  const common = { kind: 'primitive', members: [], migrationThreshold: 3 } as const;
  const resources = [
    ...settings.resources,
    { ...common, id: 'edited' },
    { ...common, id: 'dependent', with: 'edited' },
  ];
  const entries = Array.from({ length: between(3, 6, seed, 'mistakes') }, (_, index): PlanEntry => ({
    at: startMs + 2 * mistakeLastsMs * index,
    fault: { kind: 'operator', command: { type: 'mistake', index } },
  }));
  return {
    seed,
    settings: { ...settings, resources: resources.map((one) => ({ ...one, stickiness: 100 })) },
    faultsMs: startMs + 2 * mistakeLastsMs * entries.length,
    entries,
  };
}
