/** The configuration files and credentials of the databases, in a backup. A restored node installs them before it starts a server. */
import type { Cib } from '@systole/cib';
import { SystoleError } from '@systole/kernel';
import { sharedStatePath } from '@systole/machine/databases/shared-state';
import { membersOf, preparedDatabases } from '@systole/services/preparation';
import type { Context } from '../../shell/context.ts';
import type { ArchivedFile } from './archive.ts';

/** This node may have no server, so the members are asked, beginning with the primary. */
async function sharedStateOf({ client }: Context, cib: Cib, resource: string): Promise<object | string> {
  let problem = 'no node that is online has them';
  for (const { node } of membersOf(cib, resource)) {
    try {
      const login = await client.fetchReplicationLogin({ resource, node });
      if ((login.password ?? login.credentials) !== undefined) return { ...login, isRestored: true };
    } catch (error) {
      if (!(error instanceof SystoleError)) throw error;
      problem = error.message;
    }
  }
  return problem;
}

/** Adds what it cannot get to `omissions`. */
export async function collectDatabases(
  context: Context,
  cib: Cib,
  omissions: string[],
): Promise<readonly ArchivedFile[]> {
  const files: ArchivedFile[] = [];
  for (const { service, resource } of preparedDatabases(cib.configuration)) {
    const state = await sharedStateOf(context, cib, resource);
    if (typeof state === 'string') omissions.push(`the settings and credentials of ${service}: ${state}`);
    else {
      const content = Buffer.from(JSON.stringify(state)).toString('base64');
      files.push({ place: 'absolute', path: sharedStatePath(resource), mode: 0o600, content });
    }
  }
  return files;
}
