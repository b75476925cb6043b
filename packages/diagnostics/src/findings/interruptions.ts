/** A busy cluster is no excuse for an outage: a move or a recovery that takes too long is an error. */
import type { StatusFinding, StatusReport } from '@systole/api';
import { sh } from '@systole/kernel';
import { isUnavailable, servicesOf } from '@systole/pe/services';
import type { FindingFacts } from './facts.ts';

/** Long enough for an ordinary move, which must not page anyone. */
const toleratedMs = 30_000;

export function interruptionFindings(
  report: StatusReport,
  now: number,
  { interruptions = new Map<string, number>() }: FindingFacts,
): readonly StatusFinding[] {
  // Other findings explain why a service stays down in an idle cluster.
  if (interruptions.size === 0 || report.transition.state === 'idle' || !report.quorate) return [];
  return [...servicesOf(report).values()].flatMap((service): readonly StatusFinding[] => {
    const { name, isFenceDevice } = service;
    const since = interruptions.get(name);
    if (since === undefined || now - since < toleratedMs || isFenceDevice || !isUnavailable(service)) return [];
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
