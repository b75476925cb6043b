/** Whether the stateless services are up, which is the first thing to know about a partition without quorum. */
import type { StatusReport } from '@systole/api';
import { traitsOf } from '@systole/cib';
import { isUnavailable, servicesOf } from '@systole/pe/services';
import type { FindingFacts } from './facts.ts';

export function servesStateless(report: StatusReport, { recoveryClassOf }: FindingFacts): boolean {
  // Node checks are stateless too, but serve no clients.
  const stateless = [...servicesOf(report).values()].filter(
    ({ name, rows }) =>
      recoveryClassOf?.(name) === 'stateless' && !rows.some(({ agent }) => traitsOf(agent).isNodeCheck),
  );
  return stateless.some(({ state }) => state === 'up') && !stateless.some(isUnavailable);
}
