/** The predictions cover only services that are running, so the summary gives no assurance while one is down. */
import type { Resilience, ResourceRow, StatusReport } from '@systole/api';
import { isFenceDevice } from '@systole/api/resource-rows';
import { resourceIdOf } from '@systole/cib';
import { isMeantToRun } from '@systole/crm';
import { sh } from '@systole/kernel';
import { listed } from './loss-facts.ts';

/** The name that commands accept: the bundle's for a replica, and without an instance number. */
const nameOf = ({ id, parts, within }: ResourceRow): string =>
  (parts === undefined ? undefined : within) ?? resourceIdOf(id);

const isUp = ({ role, failed }: ResourceRow): boolean => role !== 'Stopped' && !failed;

/** The services that should run but run nowhere, have no promoted instance, or are blocked. */
function outages({ resources, modes = [], troubles: findings = [] }: StatusReport): ReadonlyMap<string, string> {
  const services = resources.filter((row) => !isFenceDevice(row));
  const found = new Map<string, string>();
  for (const [name, rows] of Map.groupBy(services, nameOf)) {
    const isWanted = !modes.includes('stop-all') && rows.some(({ flags }) => isMeantToRun(flags));
    if (rows.some(({ flags }) => flags.includes('blocked'))) found.set(name, 'blocked');
    else if (isWanted && !rows.some(isUp)) found.set(name, 'not running');
  }
  for (const { code, level, about } of findings)
    if (code === 'resource.unpromoted' && level !== 'note') found.set(about.resource ?? '', 'not promoted');
  return found;
}

export function withCurrentOutages(resilience: Resilience, report: StatusReport): Resilience {
  const found = [...outages(report)];
  const [first] = found;
  if (resilience.state !== 'resilient' || first === undefined) return resilience;
  const what = [...Map.groupBy(found, ([, state]) => state)].map(
    ([state, rows]) => `${listed(rows.map(([name]) => name))} ${rows.length === 1 ? 'is' : 'are'} ${state}`,
  );
  const { summary, fix, otherWeakPoints = [] } = resilience;
  const risks = [...(fix === undefined ? [] : [{ text: summary.replace(/^.*?, but /, ''), fix }]), ...otherWeakPoints];
  return {
    ...resilience,
    state: 'degraded',
    summary: `Already degraded: ${what.join('; ')}`,
    fix: `to find the cause, run: ${sh`systole explain ${first[0]}`}`,
    ...(risks.length === 0 ? {} : { otherWeakPoints: risks }),
  };
}
