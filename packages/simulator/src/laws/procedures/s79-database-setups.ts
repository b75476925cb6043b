/** S79: during and after `postgresql setup`, the database belongs either to its own unit or to the cluster. */
import { resourceIdOf } from '@systole/cib';
import { isDriven } from '@systole/procedures/driven-record';
import type { Law } from '../shared/law.ts';

export function setupsFinishOrRollBack(): Law {
  let server: { readonly machine: number; readonly isEnabled: boolean } | undefined;
  /** The CIB of the server's machine has the procedure. */
  let isInProgress = false;
  const see: Law['see'] = (event, world) => {
    if (event.type === 'standAlone') server = event;
    if (server === undefined) return undefined;
    const { machine, isEnabled } = server;
    const name = world.nameOf(machine);
    if (isEnabled && world.running(machine).some(({ instance }) => resourceIdOf(instance) === 'db-p'))
      return `${name} runs both the stand-alone server and the cluster's`;
    if (event.type !== 'cib' || event.machine !== machine) return undefined;
    const wasInProgress = isInProgress;
    isInProgress = isDriven(event.cib.status.procedure);
    // A daemon that has just started has no status section yet.
    if (!wasInProgress || isInProgress || event.cib.status.nodes.length === 0) return undefined;
    const isConfigured = event.cib.configuration.resources.some(({ id }) => id === 'db');
    return isConfigured === isEnabled
      ? `the setup has ended, and the database on ${name} belongs to ${isEnabled ? 'both its unit and' : 'neither its unit nor'} the cluster`
      : undefined;
  };
  return { id: 'S79', statement: 'a database setup is finished or rolled back, and never runs two servers', see };
}
