/** The status as one line for monitoring plugins: `OK: …`, `WARNING: …` or `CRITICAL: …`. */
import type { Incident, StatusReport } from '@systole/api';
import { healthyShare, unavailableServices } from '@systole/api/service-rows';
import { diagnosticText, listed, printableValues } from '@systole/kernel';
import { statusFindings } from '../findings/findings.ts';
import { rowsNamed } from '../findings/names.ts';
import { isFailureIgnored } from '../findings/running.ts';
import { statusIncidents } from './incidents.ts';

/** Whether the cluster is changing services, as opposed to electing a DC, waiting for nodes, or probing. */
function isActing({ dc, transition: { state, waitsFor, running = [] } }: StatusReport): boolean {
  const isProbing = running.length > 0 && running.every(({ operation }) => operation === 'monitor');
  return dc !== undefined && state === 'busy' && waitsFor === undefined && !isProbing;
}

/** The services that nothing monitors, although the operator has not put them in maintenance. */
const unmonitoredIn = ({ services = [], resources }: StatusReport): readonly string[] =>
  services
    .filter(({ isUnmonitored }) => isUnmonitored === true)
    .filter(
      (one) =>
        !one.resources.flatMap((id) => rowsNamed(resources, id)).some(({ flags }) => flags.includes('maintenance')),
    )
    .map(({ name }) => name);

const degradedIn = ({ services = [] }: StatusReport): readonly string[] =>
  services.filter(({ state }) => state === 'degraded').map(({ name }) => name);

export function healthOf(report: StatusReport, now: number): 'OK' | 'WARNING' | 'CRITICAL' {
  const levels = new Set([...statusFindings(report, now), ...statusIncidents(report, now)].map(({ level }) => level));
  if (levels.has('down') || levels.has('error')) return 'CRITICAL';
  // Only a service that has no clients yet may be unavailable, and only while the cluster is starting it.
  const isWaiting = unavailableServices(report.services).some(
    ({ state, isInterrupted }) => isInterrupted === true || state === 'unknown' || !isActing(report),
  );
  const isImpaired = degradedIn(report).length + unmonitoredIn(report).length > 0;
  return levels.has('warning') || isWaiting || isImpaired ? 'WARNING' : 'OK';
}

const outageText = ({ title, reason, details: [cause] }: Incident): string =>
  [title, reason, cause?.replace(/\.$/u, '')].filter(Boolean).join(': ');

export function simpleStatus(rawReport: StatusReport, now: number): string {
  const report = printableValues(rawReport);
  const found = statusFindings(report, now).filter(({ level }) => level !== 'note');
  const online = report.nodes.filter((node) => node.state === 'online').length;
  const running = report.resources.filter(
    (resource) => resource.nodes.length > 0 && !isFailureIgnored(resource),
  ).length;
  const [healthy, expected] = healthyShare(report.services ?? []);
  const services = expected === 0 ? '' : `, ${healthy} of ${expected} services healthy`;
  const counts = `${online} of ${report.nodes.length} nodes online, ${running} resource instances running${services}`;
  const word = healthOf(report, now);
  // A pager may show only the beginning of the line.
  const outages = statusIncidents(report, now).filter(({ level }) => level === 'down');
  const problems = new Set([...outages.map(outageText), ...found.map(diagnosticText)]);
  for (const name of unmonitoredIn(report)) problems.add(`${name} is not monitored`);
  if (problems.size === 0) for (const name of degradedIn(report)) problems.add(`${name} is degraded`);
  if (problems.size > 0) return `${word}: ${[...problems].join('; ')} (${counts})`;
  const unavailable = unavailableServices(report.services).map(({ name }) => name);
  return unavailable.length === 0 ? `${word}: ${counts}` : `${word}: waiting for ${listed(unavailable)} (${counts})`;
}
