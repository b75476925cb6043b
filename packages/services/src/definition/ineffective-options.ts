/** Refuses the options that `service set` accepts, but that would have no effect on this service. */
import type { Configuration } from '@systole/cib';
import { refused } from '@systole/procedures/run';
import { serviceNamed } from '../parts.ts';
import { readOptions } from './adoption.ts';
import { declarationKeys, isReadable } from './effects.ts';
import { keysOf } from './options.ts';
import { type ServiceRequest, shellName } from './request.ts';

/** `after` has the result of the request. @throws SystoleError `refused` */
export function refuseIneffectiveOptions({ name, definition, named }: ServiceRequest, after: Configuration): void {
  const service = serviceNamed(after, name);
  const given = keysOf(definition).filter((key) => named.has(key));
  const declared = declarationKeys.find((key) => given.includes(key));
  if (declared !== undefined && service.volume !== undefined)
    throw refused(`${shellName(declared)} does not apply, because ${name} has a replicated volume`);
  if (
    declared === 'local-data' &&
    after.resources.some(({ id, kind }) => id === name && (kind === 'clone' || kind === 'bundle'))
  )
    throw refused(`--local-data does not apply, because each instance of ${name} has its own data`);
  const live = readOptions(after, service);
  const lost = given.find((key) => isReadable(key) && live[key] === undefined);
  if (lost !== undefined) throw refused(`${shellName(lost)} does not apply to ${name}, which has no such part`);
}
