/** Plans `service remove`. */
import {
  checkAccess,
  type Cib,
  type Configuration,
  diff,
  refusalText,
  type ServiceParts,
  servicesOfConfiguration,
} from '@systole/cib';
import { SystoleError } from '@systole/kernel';
import { setRole } from '@systole/language/edits/resource-meta';
import { operationTimeouts } from '../parts.ts';
import type { ServiceRemoval } from '../steps/steps.ts';
import type { VolumeRelease } from '../steps/volume-tasks.ts';
import { edited } from './draft-edits.ts';

const clusterMarginMs = 60_000;

/** The services that start after this one, each with its order constraint. */
export const dependentsOf = (configuration: Configuration, name: string) =>
  servicesOfConfiguration(configuration).flatMap(({ name: dependent, needs }) =>
    needs.filter(({ service }) => service === name).map(({ order }) => ({ dependent, order })),
  );

/**
 * Refuses before the service is stopped if the ACLs deny its deletion. If they are hidden or use groups, only the daemon can
 * tell, and a denial is rolled back.
 */
export function needPermission(before: Cib, after: Cib, user: string): void {
  const { targets, groups } = before.configuration.acls;
  if (groups.length > 0 || !targets.some(({ id, name = id }) => name === user)) return;
  const caller = { user, groups: [] };
  const refusal = checkAccess(before, caller, { type: 'change', after });
  if (refusal !== undefined) throw new SystoleError('permission', refusalText(caller, refusal));
}

export const withStopped = (cib: Cib, { tops }: ServiceParts): Cib => ({
  ...cib,
  configuration: edited(cib.configuration, (draft) => setRole(draft, tops, 'Stopped')),
});

export function planRemoval(cib: Cib, service: ServiceParts, volume?: VolumeRelease): ServiceRemoval {
  const { name, ids } = service;
  const { startMs, stopMs } = operationTimeouts(cib.configuration, name);
  return {
    name,
    ids,
    stop: diff(cib, withStopped(cib, service)),
    timeoutMs: startMs + stopMs + clusterMarginMs,
    ...(volume !== undefined && { volume }),
  };
}
