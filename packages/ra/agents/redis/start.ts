/** Validates and starts a Redis server. It always starts as a replica of nothing. */
import { existsSync } from 'node:fs';
import { dirname } from 'node:path';
import { exitCode } from '@systole/kernel';
import { missingCredentials } from '../../drivers/replication/credentials.ts';
import { now } from '../../drivers/replication/instance.ts';
import { launchServer } from '../../drivers/replication/launcher.ts';
import { recallData } from '../../drivers/replication/receipts.ts';
import { isTrue } from '../../src/ocf-values.ts';
import { announceStart, rememberExpected } from '../../src/replication/actions.ts';
import type { AgentAnswer } from '../../src/resident.ts';
import { memberOf } from './driver.ts';
import { discardPosition, statIfPresent } from './files.ts';
import { nowhere } from './info.ts';
import { tendReplica } from './monitor.ts';
import { isInfo, type RedisServer } from './server.ts';
import { isRuntimeDirectory, unitsOf } from './settings.ts';

/** The start waits no longer for the data to be loaded, so that no timeout can interrupt the loading of a large data set. */
const loadWaitMs = 1000;
export const listenPollMs = 25;

export async function validate({ instance: { call }, settings }: RedisServer): Promise<AgentAnswer> {
  const { program, config, user, credentials } = settings;
  const invalid = [call.parameters['max_lag'], call.parameters['response_timeout']].find(
    (one) => one && !/^0*[1-9]\d*$/u.test(one),
  );
  if (invalid !== undefined)
    return {
      code: exitCode.configured,
      reason: `max_lag and response_timeout must be positive numbers of seconds, not "${invalid}"`,
    };
  if (call.args[0] === 'validate-all' && call.environment['OCF_CHECK_LEVEL'] === '0') return { code: exitCode.ok };
  const fails = async (...argv: readonly string[]): Promise<boolean> => {
    const { outcome } = await call.run(argv);
    return outcome.type !== 'exited' || outcome.code !== 0;
  };
  if (await fails('sh', '-c', 'command -v "$0"', program))
    return { code: exitCode.installed, reason: `${program} is not installed` };
  if (!settings.isReadable) return { code: exitCode.installed, reason: `cannot read ${config}` };
  if (await fails('id', user)) return { code: exitCode.installed, reason: `the user ${user} does not exist` };
  if (credentials !== undefined && credentials.password === undefined)
    return { code: exitCode.installed, reason: missingCredentials(credentials) };
  if (settings.port === 0)
    return { code: exitCode.arguments, reason: `${config} disables the TCP port, which replication needs` };
  return { code: exitCode.ok };
}

async function loadsAof({ settings }: RedisServer): Promise<boolean> {
  const logs = await Promise.all([settings.manifest, settings.aofFile].map(statIfPresent));
  return settings.isAofConfigured && logs.some((one) => one !== undefined);
}

/** The primary will know the replica by its node's name. The options override whatever `CONFIG REWRITE` has saved of an earlier role. */
export async function launch(server: RedisServer): Promise<void> {
  const { instance, settings } = server;
  const member = memberOf(server);
  await instance.perform(announceStart(member));
  await instance.cluster.setValue(`${instance.resource}-saved`, undefined);
  instance.createRuntime();
  server.useConfiguredCommands();
  rememberExpected(member);
  await recallData(instance, settings.directory);
  if (instance.call.args[0] !== 'demote') instance.marks.set('starting', '');
  const options = `--daemonize no --supervised no --replica-read-only yes --repl-backlog-ttl 0 --replica-announce-port ${settings.port}`;
  const argv = [settings.program, settings.config, ...options.split(' '), '--pidfile', '', '--replicaof', ...nowhere];
  argv.push('--replica-announce-ip', instance.self, '--min-replicas-to-write', '0', ...settings.overrides);
  if (!(await loadsAof(server))) {
    await discardPosition(server);
    // With `appendonly`, Redis ignores its snapshot and starts empty, even if there is no append-only file yet.
    if (settings.isAofConfigured && (await statIfPresent(settings.snapshotFile))?.size) {
      instance.marks.set('without-aof', '');
      argv.push('--appendonly', 'no');
    }
  }
  const sockets = dirname(settings.socket);
  if (isRuntimeDirectory(sockets) && !existsSync(sockets))
    await instance.run(['install', '-d', '-o', settings.user, sockets]);
  await launchServer(instance, {
    units: unitsOf(settings),
    argv,
    writable: settings.writable,
    readable: settings.readable,
  });
}

async function awaitStart(server: RedisServer): Promise<AgentAnswer> {
  const { instance, settings } = server;
  for (let end: number | undefined; ; await instance.sleep(listenPollMs)) {
    const result = await server.read();
    if (instance.pid === undefined) return { code: exitCode.generic, reason: await server.exitCause() };
    if (isInfo(result)) {
      end ??= now() + loadWaitMs;
      if (!result.isLoading || now() >= end) break;
    } else if (end !== undefined) break;
    else if (result.type !== 'silent' && result.text !== 'BUSY')
      return { code: exitCode.generic, reason: await server.describe(result) };
  }
  // The agent's own user will have that permission.
  if (!settings.ownLogin && (await server.send(['CLIENT', 'PAUSE', '0', 'WRITE'])).text.startsWith('NOPERM'))
    return {
      code: exitCode.arguments,
      reason: `a lossless switchover needs CLIENT PAUSE; remove -client|pause from ${settings.config}`,
    };
  if (server.info !== undefined) await tendReplica(server, server.info);
  return { code: exitCode.ok };
}

export async function start(server: RedisServer): Promise<AgentAnswer> {
  const { instance, settings } = server;
  const { meta } = instance.call;
  const validity = await validate(server);
  if (validity.code !== exitCode.ok) return validity;
  if (instance.pid !== undefined) return instance.marks.has('starting') ? await finish(server) : validity;
  if (meta['clone_max'] && !isTrue(meta['notify']))
    return { code: exitCode.configured, reason: 'the clone needs the meta attribute notify=true' };
  if ((await server.send(['PING'])).type !== 'silent')
    return {
      code: exitCode.generic,
      reason: `another Redis server is using port ${settings.port}; stop it`,
    };
  await launch(server);
  return await finish(server);
}

/** A start that was interrupted is repeated, and must still wait for the server. */
export async function finish(server: RedisServer): Promise<AgentAnswer> {
  const answer = await awaitStart(server);
  server.instance.marks.delete('starting');
  return answer;
}
