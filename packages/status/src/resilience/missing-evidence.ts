/** The checks that should have a result but do not. A check that could not run is not one that has passed. */
import type { WeakPoint } from '@systole/api';
import { namesIn } from '@systole/api/resource-names';
import { clusterOption, commandFor } from '@systole/cib';
import { sh } from '@systole/kernel';
import { fenceCheckResults } from './fence-checks.ts';
import type { LossFacts } from './loss-facts.ts';

export const missingEvidence = (facts: LossFacts): readonly WeakPoint[] => [
  ...busyFenceDevices(facts),
  ...untestedStarts(facts),
];

const busyFenceDevices = (facts: LossFacts): readonly WeakPoint[] =>
  (clusterOption(facts.cib.configuration, 'fencing-enabled') ? fenceCheckResults(facts) : [])
    .filter(({ result }) => result === 'busy')
    .map(({ device: { id }, target }) => ({
      text: `fence device ${id} has been too busy to report the power state of ${target}`,
      fix: `if this persists, increase the interval of its monitor: ${sh`systole configure edit ${id}`}`,
    }));

function untestedStarts({ readiness, report }: LossFacts): readonly WeakPoint[] {
  const names = namesIn(report);
  return [...readiness].flatMap(([node, { untested = [] }]) =>
    untested
      .filter((id) => !report.resources.some(({ rsc, nodes }) => rsc === id && nodes.includes(node)))
      .map((id) => ({
        text: `${node} could not test whether ${names.of(id)} would start there`,
        fix: `fix the cause, which ${node} has logged as readiness.failed, then run: ${commandFor(names, 'refresh', id)}`,
      })),
  );
}
