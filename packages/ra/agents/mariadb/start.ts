/** Validates and starts a MariaDB server. It always starts read-only, and replicates from nothing. */
import { existsSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { exitCode } from '@systole/kernel';
import { missingCredentials } from '../../drivers/replication/credentials.ts';
import { fullDisk, now, readOwnedFile } from '../../drivers/replication/instance.ts';
import { launchServer } from '../../drivers/replication/launcher.ts';
import { recallData } from '../../drivers/replication/receipts.ts';
import { isTrue } from '../../src/ocf-values.ts';
import { announceStart, rememberExpected } from '../../src/replication/actions.ts';
import { type MariadbOptions, unsafeOptions } from '../../src/replication/mariadb-options.ts';
import { otherPrimary, standbysInSync, type View } from '../../src/replication/member.ts';
import { mayHaveSoleCopy } from '../../src/replication/receipt.ts';
import { tendStandby } from '../../src/replication/standby.ts';
import type { AgentAnswer } from '../../src/resident.ts';
import { clientOptions, initStatements } from './accounts.ts';
import { sendScript, startSender } from './copy.ts';
import { crashedLog, examineCrash } from './crash.ts';
import { memberOf, observe } from './driver.ts';
import { hasUnsyncedWrites, recoverFromPowerCut } from './durability.ts';
import { prepareData } from './files.ts';
import { formatGtids, parseGtids } from './gtid.ts';
import { inspect } from './inspection.ts';
import { trustFileOf } from './peer-trust.ts';
import { pathsOf, readOptions } from './options.ts';
import { saveLogs } from './rewind.ts';
import { newStandbyId } from './roles.ts';
import type { MariadbServer } from './server.ts';
import { isRefusal } from './session.ts';
import { identity, isPositive, layoutOf, numericParameters, serverArguments } from './settings.ts';
import { isListening } from './socket.ts';
import { terminate } from './stop.ts';

/** The start waits no longer, so that no timeout interrupts a long crash recovery. The monitors take over after that. */
const recoveryWaitMs = 30_000;
const listenPollMs = 50;
/** The packaged unit creates this at each start. */
const runtimeDirectory = /^(?:\/var)?\/run\/(?:mysqld|mariadb)$/u;

export async function optionsOf({ instance, settings }: MariadbServer): Promise<MariadbOptions> {
  const { port } = settings;
  const options = await readOptions((argv) => instance.run(argv), settings);
  return port === undefined ? options : new Map([...options, ['port', port]]);
}

export async function validate(server: MariadbServer): Promise<AgentAnswer> {
  const { call } = server.instance;
  const { credentials, certificate, key, user } = server.settings;
  const invalid = ['port', ...Object.keys(numericParameters)].find((name) => !isPositive(call.parameters[name] || '1'));
  if (invalid !== undefined)
    return {
      code: exitCode.configured,
      reason: `${invalid} must be a positive number, not "${call.parameters[invalid]}"`,
    };
  if (credentials === '') return { code: exitCode.configured, reason: 'the parameter credentials is required' };
  if (call.args[0] === 'validate-all' && call.environment['OCF_CHECK_LEVEL'] === '0') return { code: exitCode.ok };
  const { outcome } = await call.run(['sh', '-c', 'command -v mariadbd && id "$0"', user]);
  if (outcome.type !== 'exited' || outcome.code !== 0)
    return { code: exitCode.installed, reason: `mariadbd or the user ${user} is missing; install mariadb-server` };
  if (server.secret === '' || !existsSync(certificate) || !existsSync(key))
    return {
      code: exitCode.installed,
      reason: missingCredentials({ directory: credentials }),
    };
  const [unsafe] = unsafeOptions(await optionsOf(server));
  return unsafe === undefined ? { code: exitCode.ok } : { code: exitCode.arguments, reason: unsafe };
}

/** If the server has a certificate of its own, its issuer is trusted too. The operator's `init-file` runs after the agent's. */
export async function writeFiles(server: MariadbServer, options: MariadbOptions): Promise<void> {
  const { instance, settings, layout, secret } = server;
  const read = async (path: string | undefined): Promise<string> =>
    (path ? await readOwnedFile(resolve(layout.directory, path)) : undefined) ?? '';
  const issuers = await Promise.all([settings.certificate, options.get('ssl-ca'), options.get('ssl-cert')].map(read));
  const gtids = formatGtids(parseGtids(await read(`${layout.work}/gtids`))) || undefined;
  const files = {
    'init.sql': initStatements(secret, gtids, server.sharedSecrets) + (await read(options.get('init-file'))),
    'client.cnf': clientOptions(secret, layout, settings.config),
    'trusted.pem': trustFileOf(issuers),
    [identity]: `${await read(settings.certificate)}\n${await read(settings.key)}`,
    'send.sh': sendScript(server.toolLogin),
  };
  for (const [name, text] of Object.entries(files)) await instance.writeAsUser(`${layout.work}/${name}`, text);
}

/** Whether the database is available without this node's server. */
export const hasOtherServer = ({ instance }: MariadbServer, view: View): boolean =>
  otherPrimary(instance, view) !== undefined || standbysInSync(instance, view).length > 0;

/** Returns what the cluster knew before the start. */
export async function launch(server: MariadbServer): Promise<View> {
  const { instance, settings } = server;
  const options = await optionsOf(server);
  const layout = layoutOf(options);
  await terminate(server, 0);
  if (await isListening(layout.socket))
    throw new Error(
      `another MariaDB server uses ${layout.socket}; run: systemctl mask --now mariadb mysql mysqld mariadb.socket`,
    );
  const member = memberOf(server);
  await instance.perform(announceStart(member));
  instance.createRuntime();
  rememberExpected(member);
  instance.marks.set('layout', JSON.stringify(layout));
  instance.marks.set('starting', '');
  await recallData(instance, layout.directory);
  await prepareData(server);
  const view = await instance.cluster.view();
  // It could have the newest data, and would then be promoted again.
  const full = await fullDisk(layout.directory);
  if (full !== undefined && hasOtherServer(server, view)) throw new Error(full);
  await writeFiles(server, options);
  for (const directory of new Set([layout.socket, options.get('pid-file') ?? '/'].map((path) => dirname(path))))
    if (runtimeDirectory.test(directory) && !existsSync(directory))
      await instance.run(['install', '-d', '-o', settings.user, directory]);
  const crashed = await crashedLog(server);
  if (crashed !== undefined) instance.marks.set('crashed', crashed);
  const rewinds =
    crashed !== undefined &&
    otherPrimary(instance, view) !== undefined &&
    !mayHaveSoleCopy(member.receipts.read(), view.record) &&
    !(await hasUnsyncedWrites(server)) &&
    (await saveLogs(server));
  if (rewinds) instance.marks.set('rewinding', '');
  const own = [`--server-id=${newStandbyId()}`, `--init-rpl-role=${rewinds ? 'SLAVE' : 'MASTER'}`];
  const argv = ['mariadbd', ...serverArguments(settings, options), ...own];
  await launchServer(instance, { units: ['mariadb'], argv, ...pathsOf(layout, options) });
  await startSender(server);
  return view;
}

/** Debian's unit does this at each start. */
async function upgradeTables(server: MariadbServer, version: string): Promise<void> {
  const { instance, layout } = server;
  const release = (text: string | undefined): string | undefined => /^\d+\.\d+/u.exec(text ?? '')?.[0];
  for (const name of ['mariadb', 'mysql'])
    if (release(await readOwnedFile(`${layout.directory}/${name}_upgrade_info`)) === release(version)) return;
  const upgrade = server.script('mariadb-upgrade "$1" --upgrade-system-tables --skip-write-binlog', server.toolLogin);
  await instance.attempt('upgrade the system tables', upgrade);
}

/** Deletes the mark `starting` once the server responds. Throws if it refuses the agent. */
export async function advanceStart(server: MariadbServer): Promise<void> {
  const { instance, layout } = server;
  if (!instance.marks.has('starting')) return;
  // The server exits if it cannot remove the transactions. The logs are saved only once, so the next start does not try.
  if (instance.pid === undefined && instance.marks.has('rewinding')) await launch(server);
  if (instance.pid === undefined) return;
  const [version] = await Promise.allSettled([server.local.value('VERSION()')]);
  if (version.status === 'rejected') {
    if (isRefusal(version.reason)) throw version.reason;
    return;
  }
  if (existsSync(`${layout.work}/gtids`)) await server.script('rm gtids; sync .');
  await examineCrash(server);
  await recoverFromPowerCut(server);
  await upgradeTables(server, version.value);
  await inspect(server, false);
  for (const name of ['rewinding', 'starting']) instance.marks.delete(name);
}

/** Waits for the server, and makes it follow the primary or take part in the election. */
export async function awaitStart(server: MariadbServer): Promise<AgentAnswer> {
  const { instance } = server;
  const end = now() + Math.min(recoveryWaitMs, instance.call.remainingMs() / 2);
  for (; instance.marks.has('starting') && now() < end; await instance.sleep(listenPollMs)) {
    await advanceStart(server);
    if (instance.pid === undefined) return { code: exitCode.generic, reason: await server.exitCause() };
  }
  const tend = async (): Promise<unknown> =>
    await instance.perform(tendStandby(memberOf(server), await observe(server), await instance.cluster.view()));
  await instance.attempt('update the replication state', tend());
  return { code: exitCode.ok };
}

export async function start(server: MariadbServer): Promise<AgentAnswer> {
  const { instance } = server;
  const { meta } = instance.call;
  const validity = await validate(server);
  if (validity.code !== exitCode.ok) return validity;
  if (instance.pid !== undefined) return instance.marks.has('starting') ? await awaitStart(server) : validity;
  if (meta['clone_max'] && !isTrue(meta['notify']))
    return { code: exitCode.configured, reason: 'the clone needs the meta attribute notify=true' };
  const view = await launch(server);
  // A promotion waits for every start of its transition.
  const delaysFailover = otherPrimary(instance, view) === undefined && hasOtherServer(server, view);
  return delaysFailover ? validity : await awaitStart(server);
}
