/**
 * `systole-remote --config FILE`: the executor of a remote node, which runs a cluster's services but has no vote.
 *
 * Members connect to it; it opens no connections itself. Services keep running when it exits or a link fails. Exit
 * codes: 0 after SIGTERM, 1 if it could not start, 2 for a usage error, 70 for an internal error.
 */
import { dirname, join } from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { SystoleError } from '@systole/kernel';
import { setProcessName } from '@systole/linux/system/process-name';
import { readKeys } from './configuration/key-file.ts';
import { agentPlaces, startAnnouncer } from './host/agent-places.ts';
import { readRemoteFile } from './host/remote/remote-file.ts';
import { listenForMembers } from './host/remote/remote-listener.ts';
import { runExecutor } from './host/remote/run-executor.ts';
import { createLogger } from '@systole/linux/system/log';
import { notifySupervisor } from '@systole/linux/system/supervisor';

const packages = join(dirname(fileURLToPath(import.meta.url)), '..', '..');

async function main(): Promise<number> {
  setProcessName('systole-remote');
  const { values } = parseArgs({
    options: { config: { type: 'string' }, check: { type: 'boolean' }, help: { type: 'boolean' } },
  });
  if (values.config === undefined || values.help === true) {
    process.stderr.write('usage: systole-remote --config FILE [--check]\n');
    return values.help === true ? 0 : 2;
  }
  const read = readRemoteFile(values.config);
  if (!read.ok) throw new SystoleError('invalid', read.error.join('\n'));
  const settings = read.value;
  const { cluster, node, port } = settings;
  const keys = await readKeys(settings.key);
  for (const warning of settings.warnings ?? []) process.stderr.write(`systole-remote: warning: ${warning}\n`);
  if (values.check === true) return 0;

  const log = createLogger(settings.logLevel, node, cluster);
  await runExecutor({
    settings,
    places: { ...agentPlaces(settings, packages, await startAnnouncer(log)), state: settings.state },
    log,
    listen: async (executor) => {
      const server = await listenForMembers(executor, settings, keys, log);
      log.info(
        { event: 'remote.ready', port, pid: process.pid },
        `${node} is waiting for a member of ${cluster} to connect`,
      );
      await notifySupervisor('--ready', `--status=remote node ${node} of cluster ${cluster}`);
      return server;
    },
  });
  return 0;
}

try {
  process.exitCode = await main();
} catch (error) {
  const isExpected = error instanceof SystoleError || (error as NodeJS.ErrnoException).code !== undefined;
  process.stderr.write(
    `systole-remote: ${isExpected ? (error as Error).message : ((error as Error).stack ?? String(error))}\n`,
  );
  process.exitCode = String((error as { code?: unknown }).code).startsWith('ERR_PARSE_ARGS') ? 2 : isExpected ? 1 : 70;
}
process.exit();
