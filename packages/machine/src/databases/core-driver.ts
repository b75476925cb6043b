/** Prepares a node for Redis or MariaDB. Their agents create the cluster's accounts themselves, from the files of the credentials. */
import { existsSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { setTimeout as sleep } from 'node:timers/promises';
import { SystoleError } from '@systole/kernel';
import { readIfPresent } from '@systole/linux/system/optional-file';
import { replaceFile } from '@systole/linux/system/replace-file';
import type { Preparation } from '@systole/procedures/preparation-task';
import {
  credentialFiles,
  passwordsDigest,
  passwordsMark,
  readCredentials,
  rotationFile,
} from '@systole/ra/credentials';
import type { LocalDatabase } from './local-database.ts';
import type { NodeDriver } from './node-driver.ts';
import { isUnitActive, maskUnits, stopUnits } from './units.ts';

/** Several monitors of the agent. */
const agentWaitMs = 20_000;
const pollMs = 100;

/** The next monitor gives the passwords to the server. */
async function usePasswords(
  directory: string,
  passwords: readonly (string | undefined)[],
  { kind, resource, rotation, moment }: Preparation,
): Promise<void> {
  const path = join(directory, rotationFile);
  if (rotation === undefined) return rmSync(path, { force: true });
  const initial = readIfPresent(join(directory, credentialFiles.password))?.trim();
  const text = passwords.map((password = initial) => `${password}\n`).join('');
  if (readIfPresent(path) !== text) await replaceFile(path, text, 0o600);
  if (moment !== 'primary' && moment !== 'standby') return;
  const mark = `${process.env['HA_RSCTMP'] ?? '/run/resource-agents'}/${kind}-${resource}/${passwordsMark}`;
  const wanted = passwordsDigest(readCredentials({ credentials: directory })?.passwords ?? []);
  for (const end = performance.now() + agentWaitMs; readIfPresent(mark)?.trim() !== wanted; await sleep(pollMs))
    if (performance.now() > end)
      throw new SystoleError('timedOut', 'the agent has not given the new replication password to the server');
}

export const coreDriver = (server: LocalDatabase, directory: string): NodeDriver => ({
  user: server.user,
  readsCredentials: true,
  settings: server.settings,
  lacksLogin: () => !existsSync(join(directory, credentialFiles.password)),
  hasRunBefore: () => false,
  share: async () => ({ settings: await server.sharedSettings() }),
  activeUnit: async () => (isUnitActive(server.unit) && (await server.isRunning()) ? server.unit : undefined),
  isRunning: () => server.isRunning(),
  contents: () => server.contents(),
  stop: () => server.stop(() => stopUnits(server)),
  disableUnits: () => maskUnits(server),
  install: async ({ settings = {} }, { primary }) => {
    await server.configure(settings);
    // Without a primary, this may be the only copy.
    if (primary !== undefined) await server.distrustData?.();
    return [];
  },
  usePasswords: (passwords, preparation) => usePasswords(directory, passwords, preparation),
  ...(server.provideApplication && { provideApplication: server.provideApplication }),
});
