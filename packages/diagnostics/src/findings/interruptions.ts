/** Reports a move, a recovery, a start or a tolerated check failure that takes too long. */
import type { StatusFinding, StatusReport } from '@systole/api';
import { namesIn } from '@systole/api/resource-names';
import { historyCommand } from '@systole/cib';
import { listed } from '@systole/kernel';
import { failingChecks, isUnavailable, type Service, servicesOf, toleratedInterruptionMs } from '@systole/pe/services';
import type { FindingFacts } from './facts.ts';
import { isSteady } from './running.ts';

export function interruptionFindings(
  report: StatusReport,
  now: number,
  { interruptions = new Map<string, number>(), waits = interruptions }: FindingFacts,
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
    // If this node was down when the outage began, other nodes may have kept the service up for much longer.
    const isWitnessed = !isUnavailable(service) || since >= (waits.get(name) ?? Infinity);
    return [
      {
        code: 'resource.interrupted',
        level: 'error',
        text: `${namesIn(report).of(name)} has been unavailable for more than ${toleratedInterruptionMs / 1000} s`,
        ...(isWitnessed && { since }),
        advice: `for details: ${historyCommand(namesIn(report), name)}`,
        about: { resource: name },
        cures: [],
      },
    ];
  });
}

/**
 * A service that was not running before has not been interrupted, so its slow start is only a note. In a steady cluster, other
 * findings explain why it is down.
 */
export function slowStartFindings(
  report: StatusReport,
  now: number,
  { waits, interruptions }: FindingFacts,
): readonly StatusFinding[] {
  if (!report.quorate || isSteady(report) || waits === undefined || waits.size === 0) return [];
  const late = [...servicesOf(report).values()]
    .filter((service) => isUnavailable(service) && !service.isFenceDevice && interruptions?.has(service.name) !== true)
    .filter(({ name }) => now - (waits.get(name) ?? now) >= toleratedInterruptionMs)
    .map(({ name }) => name);
  const [first, second] = late;
  if (first === undefined) return [];
  const names = namesIn(report).all(late);
  return [
    {
      code: 'resource.slowStart',
      level: 'note',
      text: `${listed(names)} ${names.length === 1 ? 'has' : 'have'} not started within ${toleratedInterruptionMs / 1000} s`,
      advice: `for details: ${historyCommand(namesIn(report), first)}`,
      about: second === undefined ? { resource: first } : {},
      cures: [],
    },
  ];
}

/** Since when a check failure has been tolerated on every node that serves clients. */
function toleratedSince(service: Service, { degraded = [] }: StatusReport): number | undefined {
  const times = failingChecks(service, degraded).flatMap(({ since }) => since ?? []);
  return times.length === 0 || times.length < service.servers.length ? undefined : Math.max(...times);
}
