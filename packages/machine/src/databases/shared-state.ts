/** The file in which a node keeps a database's configuration and credentials until it has installed them. A restore writes it too. */
import { existsSync, rmSync } from 'node:fs';
import { basename, join } from 'node:path';
import { readIfPresent } from '@systole/linux/system/optional-file';
import { replaceFile } from '@systole/linux/system/replace-file';
import type { Preparation } from '@systole/procedures/preparation-task';
import { credentialFiles } from '@systole/ra/credentials';
import type { SharedState } from './node-driver.ts';

const ending = '.database.json';

export const sharedStatePath = (resource: string): string => `/etc/systole/${resource}${ending}`;

export const isSharedStatePath = (path: string): boolean => path === sharedStatePath(basename(path, ending));

export function readSharedState(resource: string): SharedState | undefined {
  const text = readIfPresent(sharedStatePath(resource));
  if (text === undefined) return undefined;
  try {
    return JSON.parse(text) as SharedState;
  } catch (error) {
    // The parser's message would quote the file.
    throw new Error(`${sharedStatePath(resource)} is damaged; delete it`, { cause: error });
  }
}

export const storeSharedState = (resource: string, state: SharedState): Promise<void> =>
  replaceFile(sharedStatePath(resource), JSON.stringify(state), 0o600);

export const removeSharedState = (resource: string): void => rmSync(sharedStatePath(resource), { force: true });

/** Whether this node installs the database's configuration before it starts the server. A new node has no credentials yet. */
export function awaitsConfiguration({ resource, parameters }: Pick<Preparation, 'resource' | 'parameters'>): boolean {
  const { credentials } = parameters;
  const isNew = credentials !== undefined && !existsSync(join(credentials, credentialFiles.password));
  return isNew || existsSync(sharedStatePath(resource));
}
