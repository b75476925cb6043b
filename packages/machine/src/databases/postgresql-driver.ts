/** Prepares a node for PostgreSQL. */
import { existsSync, globSync } from 'node:fs';
import { defined } from '@systole/kernel';
import type { Preparation } from '@systole/procedures/preparation-task';
import { missingRules, standbyRules, withRules } from '@systole/services/postgresql/hba';
import { hasRecord } from '../postgresql/agent-state.ts';
import { provideApplication } from '../postgresql/applications.ts';
import {
  disableUnit,
  editHba,
  isDebianLayout,
  isDisabled,
  listenEverywhere,
  readableHba,
  stopUnit,
  unitOf,
} from '../postgresql/debian.ts';
import { hasDatabase, isPrimary, isRunning, type LocalServer, runAs, serverOf } from '../postgresql/local-server.ts';
import { accessOf } from '../postgresql/own-address.ts';
import { hasPassword, hasUser, provideUser, storedPassword, storePassword } from '../postgresql/replication-user.ts';
import { installSettings, sharedSettings } from '../postgresql/shared-settings.ts';
import { storedContents } from '../postgresql/survey.ts';
import type { NodeDriver, SharedState } from './node-driver.ts';
import { postgresqlSettings } from './postgresql-settings.ts';
import { hasSystemd, isUnitActive } from './units.ts';

/** Objects that initdb creates have lower IDs. */
const firstUserId = 16_384;
const recoveryFiles = '{standby.signal,recovery.signal,backup_label,pg_tblspc/*}';

/** The files are looked at first, because a query needs a start, and a restored backup must not be started without the agent. */
function contentsOf(server: LocalServer): readonly string[] {
  if (!hasDatabase(server)) return [];
  const isUsers = (path: string): boolean => path.split('/').some((name) => Number.parseInt(name, 10) >= firstUserId);
  const hasFiles =
    globSync(recoveryFiles, { cwd: server.data }).length > 0 ||
    globSync(['base/*', 'base/*/*'], { cwd: server.data }).some(isUsers);
  return hasFiles ? [`data in ${server.data}`] : storedContents(server);
}

/** Without `base`, the rest no longer counts as a database. Links and mount points belong to the machine's layout. */
const discardScript = `cd "$0"; mv base base.empty; sync .
find . -mindepth 1 -maxdepth 1 ! -name lost+found ! -type l ! -name pg_wal -exec rm -r {} +; find pg_wal/ -mindepth 1 -delete`;

/**
 * The agent replaces no database that another initdb has created, not even an empty one. After a restore, the last primary keeps its own,
 * so that there is one to copy.
 */
function discardEmptyData(server: LocalServer, { isRestored }: SharedState, preparation: Preparation): boolean {
  const mayBePromoted = isRestored === true && preparation.wasPrimary;
  const isUnused = hasDatabase(server) && !hasRecord(preparation.resource) && isDebianLayout(server);
  if (mayBePromoted || !isUnused || contentsOf(server).length > 0) return false;
  runAs(server.owner, ['sh', '-ec', discardScript, server.data]);
  return true;
}

function install(server: LocalServer, shared: SharedState, preparation: Preparation): readonly string[] {
  const { settings = {}, hba, password } = shared;
  const isDiscarded = discardEmptyData(server, shared, preparation);
  installSettings(server, settings);
  if (hba !== undefined) editHba(server, (own) => standbyRules(own, hba, { ...accessOf(server), user: undefined }));
  if (isDebianLayout(server) && shared.settings === undefined) listenEverywhere(server);
  if (password !== undefined) storePassword(server, password);
  return isDiscarded ? [`deleted the empty database in ${server.data}`] : [];
}

/** A role has one password. Established connections stay open, so replication continues while the nodes differ. */
function usePassword(server: LocalServer, password: string | undefined, { moment }: Preparation): void {
  if (password !== undefined && storedPassword(server) !== password) storePassword(server, password);
  if (moment !== 'primary' || server.user === server.owner || !isPrimary(server)) return;
  // Restored data may lack the role, or have an older password.
  const isOutdated = password !== undefined && !hasPassword(server, server.user, password);
  if (isOutdated || (storedPassword(server) !== undefined && !hasUser(server))) provideUser(server);
}

export function postgresqlDriver({
  resource,
  parameters,
}: Pick<Preparation, 'resource' | 'parameters'>): NodeDriver | undefined {
  const server = serverOf(new Map(Object.entries(parameters)));
  // The configuration may be part of the data, which a standby lacks until it has been copied.
  if (!existsSync(server.bin) || (isDebianLayout(server) && !existsSync(server.config))) return undefined;
  return {
    user: server.owner,
    readsCredentials: false,
    settings: postgresqlSettings(server, parameters['start_opt']),
    lacksLogin: () => server.user !== server.owner && storedPassword(server) === undefined,
    hasRunBefore: () => hasRecord(resource),
    share: () =>
      Promise.resolve(
        defined({ password: storedPassword(server), hba: readableHba(server), settings: sharedSettings(server) }),
      ),
    activeUnit: () =>
      Promise.resolve(
        isDebianLayout(server) && isUnitActive(unitOf(server)) && isRunning(server) ? unitOf(server) : undefined,
      ),
    isRunning: () => Promise.resolve(isRunning(server)),
    contents: () => Promise.resolve(contentsOf(server)),
    stop: () => Promise.resolve(stopUnit(server)),
    disableUnits: () => {
      if (hasSystemd() && isDebianLayout(server) && !isDisabled(server)) disableUnit(server);
    },
    install: (shared, preparation) => Promise.resolve(install(server, shared, preparation)),
    storeLogin: ({ password }) => password !== undefined && storePassword(server, password),
    configure: ({ allow: networks }) => {
      const request = { ...accessOf(server), user: undefined, networks };
      if (networks.length > 0) editHba(server, (text) => withRules(text, missingRules(text, request)));
    },
    usePasswords: ([password], preparation) => Promise.resolve(usePassword(server, password, preparation)),
    provideApplication: (application, file) => provideApplication(server, application, file),
  };
}
