/** The predictions cover only services that are running, so the summary gives no assurance while one is down. */
import type { Resilience, StatusReport } from '@systole/api';
import { namesIn } from '@systole/api/resource-names';
import { describeProcedure, hasEnded, isRollingBack, isServiceProcedure, proceduresIn } from '@systole/cib';
import { damagedDatabases } from '@systole/diagnostics/findings/postgresql';
import { sh, unavailableCause } from '@systole/kernel';
import { isDown, keepsFailingCheck, type ServiceState, servicesOf } from '@systole/pe/services';
import { listed } from './loss-facts.ts';
import { unknownResilience } from './summary.ts';

const descriptions: Partial<Record<ServiceState, string>> = {
  'no-primary': 'not promoted',
  'crash-loop': 'in a crash loop',
  changing: 'being restarted after a failure',
};

/** The services that are down or blocked. */
function outages(report: StatusReport, now: number): ReadonlyMap<string, string> {
  const { degraded = [] } = report;
  const found = new Map<string, string>();
  for (const service of servicesOf(report).values()) {
    const { name, state, rows, isFenceDevice } = service;
    if (isFenceDevice) continue;
    if (rows.some(({ flags }) => flags.includes('blocked'))) found.set(name, 'blocked');
    else if (isDown(service) || (state === 'changing' && report.transition.isOnlyRecovering === true))
      found.set(name, descriptions[state] ?? 'not running');
    else if (keepsFailingCheck(service, degraded, now)) found.set(name, 'failing health checks');
  }
  for (const { resource, reason, healthCheck } of degraded)
    if (healthCheck === 'unhealthy') found.set(resource, 'unhealthy');
    else if (unavailableCause(reason) !== undefined) found.set(resource, 'failing requests');
  for (const { resource } of damagedDatabases(report)) found.set(resource, 'failing queries');
  for (const { service, state, hasAddress } of report.reachability ?? [])
    if (state === 'unreachable' && hasAddress === true) found.set(service, 'unreachable for clients');
  return found;
}

type Outage = Readonly<Record<'text' | 'fix', string>>;

function serviceOutage(report: StatusReport, now: number): Outage | undefined {
  const found = [...outages(report, now)];
  const [first] = found;
  if (first === undefined) return undefined;
  const what = [...Map.groupBy(found, ([, state]) => state)].map(([state, rows]) => {
    const names = namesIn(report).all(rows.map(([id]) => id));
    return `${listed(names)} ${names.length === 1 ? 'is' : 'are'} ${state}`;
  });
  const [resource, problem] = first;
  const part =
    problem === 'unhealthy' || problem === 'failing health checks' ? namesIn(report).partOf(resource) : undefined;
  const command = part === undefined ? sh`systole explain ${resource}` : sh`systole service logs ${part.service}`;
  return { text: what.join('; '), fix: `to find the cause, run: ${command}` };
}

/** A rollback that is stuck may already have deleted the resources of its service. */
function stuckProcedure(report: StatusReport): Outage | undefined {
  const procedure = proceduresIn(report).find(
    (one) => one.failure !== undefined && isServiceProcedure(one) && !hasEnded(one),
  );
  if (procedure === undefined) return undefined;
  return { text: `${describeProcedure(procedure)} has failed`, fix: 'fix the cause, and run: systole cluster cancel' };
}

export function withCurrentOutages(resilience: Resilience, report: StatusReport, now: number): Resilience {
  if (resilience.state !== 'resilient') return resilience;
  const outage = serviceOutage(report, now) ?? stuckProcedure(report);
  if (outage === undefined) {
    // The cluster is idle between its steps, with a configuration that is neither the old nor the new one.
    const rollback = proceduresIn(report).find(isRollingBack);
    return rollback ? unknownResilience(`${describeProcedure(rollback)} is being rolled back`) : resilience;
  }
  const { risk, otherWeakPoints = [], ...rest } = resilience;
  const risks = [...(risk === undefined ? [] : [risk]), ...otherWeakPoints];
  return {
    ...rest,
    state: 'degraded',
    summary: `Already degraded: ${outage.text}`,
    fix: outage.fix,
    ...(risks.length === 0 ? {} : { otherWeakPoints: risks }),
  };
}
