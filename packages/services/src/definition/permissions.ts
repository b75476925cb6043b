/** What a user who may not write the whole CIB can ask the daemons to do: remove a service, if the ACLs allow each of its edits. */
import { type AclUser, checkAccess, type Cib, readableCib, refusalText } from '@systole/cib';
import { sh, SystoleError } from '@systole/kernel';
import type { DrivenClaim } from '@systole/procedures/driven-record';
import { editing } from '@systole/procedures/driven-steps';
import { planRemoval, withStopped } from './removal.ts';
import { serviceNamed } from '../parts.ts';
import { removeService } from '../steps/steps.ts';

/**
 * Only the service's name is taken from the request, so the user can neither hold the turn of another service nor forge its outcome.
 *
 * @throws SystoleError `permission`, before the service is stopped.
 */
export function restrictedClaim(cib: Cib, caller: AclUser, { kind, input }: DrivenClaim, node: string): DrivenClaim {
  const denied = (): SystoleError =>
    new SystoleError('permission', `${caller.user} may not run this procedure, which requires "write cib"`);
  const { name } = input as { readonly name?: unknown };
  if (kind !== 'service-remove' || typeof name !== 'string') throw denied();
  // Its error suggests only names that the user may read.
  serviceNamed(readableCib(cib, caller).configuration, name);
  const service = serviceNamed(cib.configuration, name);
  if (service.volume !== undefined) throw denied();
  const stopped = withStopped(cib, service);
  const removed = editing((draft) => removeService(draft, service.ids))(stopped);
  const refusal =
    checkAccess(cib, caller, { type: 'change', after: stopped }) ??
    checkAccess(stopped, caller, { type: 'change', after: removed });
  if (refusal !== undefined) throw new SystoleError('permission', refusalText(caller, refusal));
  return { kind, node, command: sh`service remove ${name}`, input: planRemoval(cib, service) };
}
