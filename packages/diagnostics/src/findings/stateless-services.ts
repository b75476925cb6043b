/** Whether the stateless services are up, which is the first thing to know about a partition without quorum. */
import type { StatusReport } from '@systole/api';
import { isUnavailable, servicesOf } from '@systole/pe/services';
import type { FindingFacts } from './facts.ts';

/** Node checks are stateless too, but serve no clients. */
const nodeChecks = /^ocf:(?:systole:check|pacemaker:ping|heartbeat:ethmonitor)$/u;

export function servesStateless(report: StatusReport, { recoveryClassOf }: FindingFacts): boolean {
  const stateless = [...servicesOf(report).values()].filter(
    ({ name, rows }) =>
      recoveryClassOf?.(name) === 'stateless' && !rows.some(({ agent = '' }) => nodeChecks.test(agent)),
  );
  return stateless.some(({ state }) => state === 'up') && !stateless.some(isUnavailable);
}
