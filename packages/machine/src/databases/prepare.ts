/**
 * Makes this node match the definition of a database, before its server starts and while it runs. It never stops a server that has data,
 * and deletes none. Each step first checks whether it is needed, so an interrupted preparation is completed by the next one.
 */
import type { ReplicationLogin } from '@systole/api';
import { defined, SystoleError } from '@systole/kernel';
import type { Preparation, Prepared } from '@systole/procedures/preparation-task';
import { initialVersion } from '@systole/services/preparation';
import { derivedPassword, fingerprintOf, newSecrets, type Secrets } from './credentials.ts';
import type { Application, NodeDriver, SharedState } from './node-driver.ts';
import { applySettings, type LoadedStore } from './server-settings.ts';

/** The node's own files for one database, and the other members. */
export interface NodeStore extends LoadedStore {
  readSecrets(): Secrets | undefined;
  /** Without `user`, only root can read them. */
  storeSecrets(secrets: Secrets, user: string | undefined): Promise<void>;
  readShared(): SharedState | undefined;
  storeShared(state: SharedState): Promise<void>;
  removeShared(): void;
  /** Writes the environment files of these applications. Returns the path of each. */
  storeLogins(applications: readonly Application[]): Promise<readonly string[]>;
  fetch(node: string): Promise<ReplicationLogin>;
}

interface Work {
  readonly preparation: Preparation;
  /** Undefined if the server is not installed. */
  readonly driver: NodeDriver | undefined;
  readonly store: NodeStore;
  readonly changes: string[];
}

const isRunning = ({ moment }: Preparation): boolean => moment === 'primary' || moment === 'standby';

const readerOf = (driver: NodeDriver | undefined): string | undefined =>
  driver?.readsCredentials === true ? driver.user : undefined;

const needsSecrets = ({ preparation: { rotation, databases }, driver }: Work): boolean =>
  driver?.readsCredentials === true || rotation !== undefined || databases.length > 0;

/** The first answer that has what is wanted. @throws SystoleError if there is none, and a member that may have it has not answered. */
async function ask(
  { store }: Work,
  sources: readonly string[],
  isUseful: (login: ReplicationLogin) => boolean,
): Promise<{ readonly node: string; readonly login: ReplicationLogin } | undefined> {
  const failures: string[] = [];
  for (const node of sources) {
    const [answer] = await Promise.allSettled([store.fetch(node)]);
    if (answer.status === 'rejected') failures.push((answer.reason as Error).message);
    else if (isUseful(answer.value)) return { node, login: answer.value };
  }
  if (failures.length === 0) return undefined;
  throw new SystoleError('failed', `cannot copy the credentials from another node: ${failures.join('; ')}`);
}

/** A new node takes the configuration of a running server. A backup's may be older, so it is used only if there is no primary. */
async function obtainLogin(work: Work): Promise<void> {
  const { preparation, driver, store, changes } = work;
  const { primary, sources, moment } = preparation;
  const stored = store.readShared();
  const refreshes = stored !== undefined && primary !== undefined && moment === 'start';
  const lacksLogin = driver?.lacksLogin() ?? store.readSecrets() === undefined;
  if (stored === undefined ? !lacksLogin : !refreshes) return;
  const isUseful = ({ password, credentials }: ReplicationLogin): boolean =>
    (driver?.readsCredentials === false ? password : credentials) !== undefined;
  const answer = await ask(work, refreshes ? [primary.node] : sources, isUseful);
  if (answer === undefined) return;
  const { node, login } = answer;
  if (refreshes || (!isRunning(preparation) && driver?.hasRunBefore() !== true)) await store.storeShared(login);
  else driver?.storeLogin?.(login);
  if (login.credentials !== undefined) await store.storeSecrets(login.credentials, readerOf(driver));
  changes.push(`copied the credentials from ${node}`);
}

/** The primary's credentials are the database's. An agent that reads them would be locked out of its running server by others. */
async function obtainSecrets(work: Work): Promise<Secrets | undefined> {
  const { preparation, driver, store, changes } = work;
  const { primary, sources, moment } = preparation;
  const own = store.readSecrets() ?? store.readShared()?.credentials;
  const wanted = driver?.readsCredentials === true && isRunning(preparation) ? undefined : primary?.fingerprint;
  const isUseful = ({ credentials }: ReplicationLogin): boolean =>
    credentials !== undefined && (wanted ?? fingerprintOf(credentials)) === fingerprintOf(credentials);
  // The operator may have provided only a password.
  const isProvided = driver?.readsCredentials === true && !driver.lacksLogin() && own === undefined;
  if (!needsSecrets(work) || isProvided) return own;
  let secrets = own;
  if (own === undefined || !isUseful({ credentials: own })) {
    const answer = await ask(work, sources, isUseful);
    if (answer !== undefined) changes.push(`copied the credentials from ${answer.node}`);
    secrets = answer?.login.credentials ?? own;
  }
  if (secrets === undefined && moment === 'primary') {
    secrets = await newSecrets();
    changes.push('created the credentials');
  }
  if (secrets !== undefined) await store.storeSecrets(secrets, readerOf(driver));
  return secrets;
}

/** Installing the package starts a server. */
async function takeOverServer({ preparation, store, changes }: Work, driver: NodeDriver): Promise<void> {
  const unit = await driver.activeUnit();
  if (unit !== undefined) {
    const [content] = await driver.contents();
    if (content !== undefined)
      throw new SystoleError(
        'refused',
        `systemd runs a server that contains ${content}; if the cluster may take it over, run: systemctl stop ${unit}`,
      );
    await driver.stop();
    changes.push(`stopped the empty server of ${unit}`);
  }
  // A start may be repeated.
  if (await driver.isRunning()) return;
  const shared = store.readShared();
  if (shared !== undefined) {
    changes.push(...(await driver.install(shared, preparation)), 'installed the configuration files');
    store.removeShared();
  }
  driver.disableUnits();
}

async function usePasswords({ preparation }: Work, driver: NodeDriver, secrets: Secrets | undefined): Promise<true> {
  const { used = initialVersion, accepted } = preparation.rotation ?? {};
  const passwordOf = (version: string): string | undefined =>
    version === initialVersion ? undefined : derivedPassword(need(secrets), `replication ${version}`);
  await driver.usePasswords([used, accepted ?? []].flat().map(passwordOf), preparation);
  return true;
}

function need(secrets: Secrets | undefined): Secrets {
  if (secrets !== undefined) return secrets;
  throw new SystoleError('failed', 'no node that is online has the credentials of the database');
}

/** One name that is taken does not hold up the others. */
async function provideApplications(work: Work, secrets: Secrets | undefined): Promise<void> {
  const { preparation, driver, store, changes } = work;
  const { databases, moment, areCredentialsShared } = preparation;
  const applications = databases.map((name) => ({ name, password: derivedPassword(need(secrets), `owner ${name}`) }));
  const files = await store.storeLogins(applications);
  if (moment !== 'primary' || !areCredentialsShared) return;
  const refusals: string[] = [];
  for (const [index, application] of applications.entries()) {
    try {
      if (driver?.provideApplication?.(application, files[index] ?? '') === true)
        changes.push(`created the database ${application.name}`);
    } catch (error) {
      if (!(error instanceof SystoleError && error.code === 'refused')) throw error;
      refusals.push(error.message);
    }
  }
  if (refusals.length > 0) throw new SystoleError('refused', refusals.join('; '));
}

/** The steps are independent, so a failure skips none of them. */
export async function prepareNode(
  preparation: Preparation,
  driver: NodeDriver | undefined,
  store: NodeStore,
): Promise<Prepared> {
  const { moment } = preparation;
  const work: Work = { preparation, driver, store, changes: [] };
  const isNew = (): boolean => store.readShared() !== undefined || driver?.lacksLogin() === true;
  if (moment === 'probe' && !isNew()) return { changes: [] };
  const problems = new Set<string>();
  const attempt = async <Result>(step: () => Promise<Result> | Result): Promise<Result | undefined> => {
    try {
      return await step();
    } catch (error) {
      problems.add((error as Error).message);
      return undefined;
    }
  };
  await attempt(() => obtainLogin(work));
  const secrets = await attempt(() => obtainSecrets(work));
  // Before a probe, a server without a shared configuration may be the operator's, or the cluster's.
  const takesOver = moment === 'start' || (moment === 'probe' && store.readShared() !== undefined);
  if (driver !== undefined && takesOver) await attempt(() => takeOverServer(work, driver));
  const isInstalled = store.readShared() === undefined;
  const configured = isRunning(preparation) || (takesOver && isInstalled) ? driver : undefined;
  await attempt(() => configured?.configure?.(preparation));
  const settings = await attempt(
    () => configured && applySettings(preparation, configured.settings, store, work.changes),
  );
  const hasPasswords = await attempt(
    () => configured && usePasswords(work, configured, secrets ?? store.readSecrets()),
  );
  await attempt(() => provideApplications(work, secrets ?? store.readSecrets()));
  const lacksSecrets = driver?.readsCredentials === true && driver.lacksLogin();
  if (lacksSecrets && problems.size === 0) problems.add('no node that is online has the credentials of the database');
  const stored = store.readSecrets();
  return {
    changes: [...new Set(work.changes)],
    ...defined({ fingerprint: stored && fingerprintOf(stored), hasPasswords, settings }),
    ...(problems.size > 0 && { problem: [...problems].join('; ') }),
    // A node that has run the server before starts it as it is.
    ...(moment === 'start' && problems.size > 0 && (!isInstalled || lacksSecrets) && { blocksStart: true }),
  };
}
