/** A standby that is running would be promoted although it is missing a library, so the policy engine reports no problem. */
import type { LossProblem } from '@systole/api';
import { standbysWithoutLibraries } from '@systole/diagnostics/findings/postgresql';
import type { LossFacts } from './loss-facts.ts';

export function successorProblems({ cib, report }: LossFacts, lost: string): readonly LossProblem[] {
  return [...Map.groupBy(standbysWithoutLibraries(cib), ({ resource }) => resource)].flatMap(([resource, unfit]) => {
    const rows = report.resources.filter(({ rsc }) => rsc === resource);
    const successors = rows.flatMap(({ nodes }) => nodes).filter((node) => node !== lost);
    const problems = unfit.filter(({ node }) => successors.includes(node)).map(({ failedCheck }) => failedCheck);
    const isPrimaryLost = rows.some(({ role, nodes }) => role === 'Promoted' && nodes.includes(lost));
    if (!isPrimaryLost || problems.length < successors.length) return [];
    return problems.map((problem) => ({ kind: 'placement', ...problem, resources: [resource] }));
  });
}
