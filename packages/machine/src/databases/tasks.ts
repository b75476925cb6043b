/** What the daemon does to this machine's database servers. Every task can be repeated. */
import { rmSync, statfsSync } from 'node:fs';
import type { Client, DatabaseSurveyRequest, ReplicationLogin } from '@systole/api';
import { defined, SystoleError } from '@systole/kernel';
import type { DatabaseAnswer, DatabaseKind, DatabaseServer, ServerHandover } from '@systole/procedures/database-task';
import type { Preparation } from '@systole/procedures/preparation-task';
import type { DatabaseTask } from '@systole/procedures/task';
import { databaseKinds, type Parameters } from '@systole/services/databases/kinds';
import { runFileSync } from '../system/run-file.ts';
import { coreDriver } from './core-driver.ts';
import { credentialsOf, fingerprintOf, newSecrets, readSecrets, storeSecrets } from './credentials.ts';
import type { LocalDatabase } from './local-database.ts';
import { localMariadb } from './mariadb.ts';
import type { NodeDriver } from './node-driver.ts';
import { nodeStore } from './node-store.ts';
import { postgresqlDriver } from './postgresql-driver.ts';
import { prepareNode } from './prepare.ts';
import { localRedis } from './redis.ts';
import { readSharedState, removeSharedState } from './shared-state.ts';
import { maskUnits, stopUnits, systemctl, unitState, unmaskedCompanions } from './units.ts';

/** Each finds the server that is installed on this machine, if any. */
const inspections: Readonly<Record<DatabaseKind, (parameters: Parameters) => Promise<LocalDatabase | undefined>>> = {
  mariadb: localMariadb,
  redis: localRedis,
};

const find = ({ kind, parameters }: DatabaseServer): Promise<LocalDatabase | undefined> =>
  inspections[kind](parameters);

type Described = Pick<Preparation, 'kind' | 'resource' | 'parameters'>;

/** Undefined if the server is not installed. */
async function driverOf({ kind, ...database }: Described): Promise<NodeDriver | undefined> {
  if (kind === 'postgresql') return postgresqlDriver(database);
  const server = await find({ kind, ...database });
  return server && coreDriver(server, credentialsOf(database));
}

/** A node that has not installed the database's configuration yet must not share the package's. */
async function readLogin(database: Described): Promise<ReplicationLogin> {
  const { isRestored: _isRestored, ...shared } = readSharedState(database.resource) ?? {
    ...(await (await driverOf(database))?.share()),
  };
  return { ...shared, ...defined({ credentials: readSecrets(credentialsOf(database)) }) };
}

async function survey(request: DatabaseSurveyRequest): Promise<DatabaseAnswer> {
  const server = await find(request);
  if (server === undefined) return {};
  if (request.isRehearsal === true) return defined({ rehearsalFailure: await server.rehearse?.() });
  // A node without a server may have the credentials too, for the applications.
  const secrets = readSharedState(request.resource) === undefined ? readSecrets(credentialsOf(request)) : undefined;
  const hasCredentials = secrets !== undefined;
  const { bavail, bsize } = statfsSync(server.dataDirectory);
  return {
    server: {
      parameters: server.parameters,
      ...(await server.inspect(hasCredentials)),
      contents: await server.contents(),
      // A running server deletes files while they are counted.
      bytes: Number(/^\d*/u.exec(runFileSync('du', ['-skD', server.dataDirectory]).stdout)?.[0]) * 1024,
      freeBytes: bavail * bsize,
      before: {
        isRunning: await server.isRunning(),
        hasCredentials,
        ...defined({ unitState: unitState(server.unit) }),
        companions: unmaskedCompanions(server),
      },
      ...defined({ fingerprint: secrets && fingerprintOf(secrets) }),
    },
  };
}

/** Returns what the `source` has sent. A database without the parameter `credentials` has none. */
async function provideCredentials(
  server: LocalDatabase,
  { resource, parameters, source }: DatabaseServer & Pick<ServerHandover, 'source'>,
  client: Client,
): Promise<ReplicationLogin> {
  const login = source === undefined ? {} : await client.fetchReplicationLogin({ resource, node: source });
  const directory = parameters['credentials'];
  if (directory === undefined) return login;
  const secrets = source === undefined ? (readSecrets(directory) ?? (await newSecrets())) : login.credentials;
  if (secrets === undefined) throw new SystoleError('failed', `${source} has no credentials in ${directory}`);
  await storeSecrets(directory, server.user, secrets);
  return login;
}

async function handOver(server: LocalDatabase, input: ServerHandover, client: Client): Promise<void> {
  const [content] = input.mustBeEmpty ? await server.contents() : [];
  if (content !== undefined) throw new SystoleError('refused', `the server is no longer empty: it contains ${content}`);
  const { settings } = await provideCredentials(server, input, client);
  // The primary's settings may change how to reach this server, whereas its own depend on what it contains.
  if (input.source === undefined) await server.configure(undefined);
  await server.stop(() => stopUnits(server));
  maskUnits(server);
  if (input.source !== undefined) {
    await server.configure(settings ?? {});
    await server.distrustData?.();
  }
  removeSharedState(input.resource);
}

async function restore(server: LocalDatabase, { parameters, before, source }: ServerHandover): Promise<void> {
  // A node that had been set up before keeps its settings.
  if (!before.hasCredentials) await server.restoreSettings(source === undefined);
  const directory = parameters['credentials'];
  if (directory !== undefined && !before.hasCredentials) rmSync(directory, { recursive: true, force: true });
  for (const unit of before.companions ?? []) systemctl('unmask', unit);
  const hasUnit = before.unitState !== undefined && before.unitState !== 'masked';
  if (hasUnit) systemctl('unmask', server.unit);
  if (before.unitState === 'enabled') systemctl('enable', server.unit);
  if (!before.isRunning || (await server.isRunning())) return;
  if (hasUnit) systemctl('start', server.unit);
  else await server.start();
  if (!before.hasCredentials) server.removeAccounts?.();
}

export async function runDatabaseTask(
  task: DatabaseTask,
  { client }: { readonly client: Client },
): Promise<object | void> {
  if (task.name === 'database-survey') return await survey(task.input);
  if (task.name === 'database-read-login') return await readLogin(task.input);
  if (task.name === 'database-prepare')
    return await prepareNode(task.input, await driverOf(task.input), nodeStore(task.input, client));
  const server = await find(task.input);
  if (server === undefined)
    throw new SystoleError('failed', `${databaseKinds[task.input.kind].title} is not installed`);
  switch (task.name) {
    case 'database-hand-over':
      return await handOver(server, task.input, client);
    case 'database-restore':
      return await restore(server, task.input);
  }
}
