/** This node's files for one database: its credentials, the state that it has yet to install, and the logins of the applications. */
import { existsSync, mkdirSync } from 'node:fs';
import { isIP } from 'node:net';
import process from 'node:process';
import type { Client } from '@systole/api';
import { invariant } from '@systole/kernel';
import { readIfPresent } from '@systole/linux/system/optional-file';
import { replaceFile } from '@systole/linux/system/replace-file';
import type { Preparation } from '@systole/procedures/preparation-task';
import { databaseKinds } from '@systole/services/databases/kinds';
import { loginDirectory, loginFile } from '@systole/services/preparation';
import { credentialsOf, provideParent, readSecrets, storeSecrets } from './credentials.ts';
import type { Application } from './node-driver.ts';
import type { NodeStore } from './prepare.ts';
import type { LoadedSettings } from './server-settings.ts';
import { readSharedState, removeSharedState, storeSharedState } from './shared-state.ts';

/** The scheme of a client's URL, and the port. A node without a server must know them too. */
function endpointOf({ kind, parameters }: Preparation): readonly [string, string] {
  const endpoint = databaseKinds[kind].endpointOf?.(parameters);
  invariant(endpoint !== undefined, 'only a kind with the option databases has logins');
  return endpoint;
}

function loginText(preparation: Preparation, { name, password }: Application): string {
  const { address = '' } = preparation;
  const [scheme, port] = endpointOf(preparation);
  const host = isIP(address) === 6 ? `[${address}]` : address;
  return [
    `DATABASE_URL=${scheme}://${name}:${password}@${host}:${port}/${name}`,
    `DB_HOST=${address}`,
    `DB_PORT=${port}`,
    `DB_NAME=${name}`,
    `DB_USER=${name}`,
    `DB_PASSWORD=${password}`,
    '',
  ].join('\n');
}

/** A database that is no longer listed keeps its file, as it keeps its account: a service may still use both. */
async function storeLogins(preparation: Preparation, applications: readonly Application[]): Promise<readonly string[]> {
  const directory = loginDirectory(preparation.service);
  if (applications.length > 0 && !existsSync(directory)) {
    await provideParent(directory);
    mkdirSync(directory, { mode: 0o755 });
  }
  const paths: string[] = [];
  for (const application of applications) {
    const [path, text] = [loginFile(preparation.service, application.name), loginText(preparation, application)];
    if (readIfPresent(path) !== text) await replaceFile(path, text, 0o600);
    paths.push(path);
  }
  return paths;
}

export function nodeStore(preparation: Preparation, client: Client): NodeStore {
  const { resource } = preparation;
  const directory = credentialsOf(preparation);
  const runtime = process.env['HA_RSCTMP'] ?? '/run/resource-agents';
  const loadedPath = `${runtime}/settings-${resource}.json`;
  return {
    readLoaded: () => {
      const text = readIfPresent(loadedPath);
      return text === undefined ? undefined : (JSON.parse(text) as LoadedSettings);
    },
    storeLoaded: (loaded) => {
      mkdirSync(runtime, { recursive: true });
      return replaceFile(loadedPath, JSON.stringify(loaded), 0o600);
    },
    readSecrets: () => readSecrets(directory),
    storeSecrets: (secrets, user) => storeSecrets(directory, user, secrets),
    readShared: () => readSharedState(resource),
    storeShared: (state) => storeSharedState(resource, state),
    removeShared: () => removeSharedState(resource),
    storeLogins: (applications) => storeLogins(preparation, applications),
    fetch: (node) => client.fetchReplicationLogin({ resource, node }),
  };
}
