/** Reports an outage when a move, a recovery or a tolerated check failure takes too long. */
import type { StatusFinding, StatusReport } from '@systole/api';
import { sh } from '@systole/kernel';
import { isUnavailable, type Service, servicesOf } from '@systole/pe/services';
import type { FindingFacts } from './facts.ts';

/** Long enough for an ordinary move, which must not page anyone. */
const toleratedMs = 30_000;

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
    const since = isUnavailable(service) ? downSince(service) : failingSince(service, report);
    if (since === undefined || now - since < toleratedMs || isFenceDevice) return [];
    return [
      {
        code: 'resource.interrupted',
        level: 'error',
        text: `${name} has been unavailable for more than ${toleratedMs / 1000} s`,
        since,
        advice: `for details: ${sh`systole history resource ${name}`}`,
        about: { resource: name },
        cures: [],
      },
    ];
  });
}

/** Since when the health check has been failing on every node that serves clients. */
function failingSince({ servers, rows }: Service, { degraded = [] }: StatusReport): number | undefined {
  const own = degraded.filter(({ resource }) => rows.some(({ id }) => id === resource));
  const times = servers.flatMap((server) => own.find(({ node }) => node === server)?.since ?? []);
  return times.length === 0 || times.length < servers.length ? undefined : Math.max(...times);
}
