/** Refuses the options that `service set` accepts, but that would have no effect on this service. */
import type { Configuration } from '@systole/cib';
import { refused } from '@systole/procedures/run';
import { serviceNamed } from '../parts.ts';
import type { ServiceRequest } from './request.ts';
import { readSettings, singleOptions } from './settings.ts';

/** `after` has the result of the request. @throws SystoleError `refused` */
export function refuseIneffectiveOptions({ name, settings, named }: ServiceRequest, after: Configuration): void {
  const service = serviceNamed(after, name);
  const given = (Object.keys(singleOptions) as (keyof typeof singleOptions)[]).filter(
    (setting) => named.has(setting) && Boolean(settings[setting]),
  );
  const declared = given.find((setting) => setting === 'hasLocalData' || setting === 'hasSharedData');
  if (declared !== undefined && service.volume !== undefined)
    throw refused(`--${singleOptions[declared]} does not apply, because ${name} has a replicated volume`);
  if (
    declared === 'hasLocalData' &&
    after.resources.some(({ id, kind }) => id === name && (kind === 'clone' || kind === 'bundle'))
  )
    throw refused(`--local-data does not apply, because each instance of ${name} has its own data`);
  const stored = readSettings(after, service);
  // Fast failover has checks of its own.
  const lost = given.find((setting) => setting !== 'fastFailoverMs' && stored[setting] === undefined);
  if (lost !== undefined) throw refused(`--${singleOptions[lost]} does not apply to ${name}, which has no such part`);
}
