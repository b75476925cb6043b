/** Reports an outage when a move, a recovery or a tolerated check failure takes too long. */
import type { StatusFinding, StatusReport } from '@systole/api';
import { sh } from '@systole/kernel';
import { failingChecks, isUnavailable, type Service, servicesOf, toleratedInterruptionMs } from '@systole/pe/services';
import type { FindingFacts } from './facts.ts';

export function interruptionFindings(
  report: StatusReport,
  now: number,
  { interruptions = new Map<string, number>() }: FindingFacts,
): readonly StatusFinding[] {
  const { transition, quorate, degraded = [] } = report;
  if (!quorate || interruptions.size + degraded.length === 0) return [];
  // Other findings explain why a service stays down in an idle cluster.
  const downSince = ({ name }: Service): number | undefined =>
    transition.state === 'idle' ? undefined : interruptions.get(name);
  return [...servicesOf(report).values()].flatMap((service): readonly StatusFinding[] => {
    const { name, isFenceDevice } = service;
    const since = isUnavailable(service) ? downSince(service) : toleratedSince(service, report);
    if (since === undefined || now - since < toleratedInterruptionMs || isFenceDevice) return [];
    return [
      {
        code: 'resource.interrupted',
        level: 'error',
        text: `${name} has been unavailable for more than ${toleratedInterruptionMs / 1000} s`,
        since,
        advice: `for details: ${sh`systole history resource ${name}`}`,
        about: { resource: name },
        cures: [],
      },
    ];
  });
}

/** Since when a check failure has been tolerated on every node that serves clients. */
function toleratedSince(service: Service, { degraded = [] }: StatusReport): number | undefined {
  const times = failingChecks(service, degraded).flatMap(({ since }) => since ?? []);
  return times.length === 0 || times.length < service.servers.length ? undefined : Math.max(...times);
}
