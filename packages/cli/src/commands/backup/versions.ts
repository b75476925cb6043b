/** The current files and releases of the services, in a backup. */
import { readFileSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { type Configuration, versionsOf } from '@systole/cib';
import { archiveBytes, storeArchive } from '@systole/machine/versions/archives';
import { parse } from 'yaml';
import type { Context } from '../../shell/context.ts';
import { nodeFilePath } from '../../shell/node-file.ts';
import type { Backup } from './archive.ts';

function stateDirectory(context: Context): string {
  const path = nodeFilePath(context);
  const { state = '/var/lib/systole' } = parse(readFileSync(path, 'utf8')) as { readonly state?: string };
  return resolve(dirname(path), state);
}

/** Adds what this node does not have to `omissions`. */
export async function collectVersions(
  context: Context,
  configuration: Configuration,
  omissions: string[],
): Promise<readonly string[]> {
  const archives: string[] = [];
  for (const [service, versions] of versionsOf(configuration))
    for (const [kind, version] of Object.entries(versions)) {
      const bytes = await archiveBytes(stateDirectory(context), version);
      if (bytes === undefined) omissions.push(`the ${kind} of ${service}: this node does not have the current version`);
      else archives.push(bytes.toString('base64'));
    }
  return archives;
}

/** The other nodes fetch them from this one, once the configuration names them. */
export async function restoreVersions(context: Context, { versions = [] }: Backup): Promise<void> {
  for (const archive of versions) await storeArchive(stateDirectory(context), Buffer.from(archive, 'base64'));
}
