/**
 * `executors.ts FILE…`: runs the executors of many remote nodes in one process, each with its own configuration, key
 * and port.
 */
import { join } from 'node:path';
import process from 'node:process';
import { readKeys } from '../../../packages/daemon/src/configuration/key-file.ts';
import { agentPlaces, startAnnouncer } from '../../../packages/daemon/src/host/agent-places.ts';
import { readRemoteFile } from '../../../packages/daemon/src/host/remote/remote-file.ts';
import { listenForMembers } from '../../../packages/daemon/src/host/remote/remote-listener.ts';
import { runExecutor } from '../../../packages/daemon/src/host/remote/run-executor.ts';
import { createLogger } from '../../../packages/linux/src/system/log.ts';
import { root } from '../../support/repository.ts';

const log = createLogger('error', 'remotes', 'lab');
const common = agentPlaces(
  { agents: [], environment: {}, socket: '' },
  join(root, 'packages'),
  await startAnnouncer(log),
);
process.setMaxListeners(0);

async function serve(file: string): Promise<void> {
  const read = readRemoteFile(file);
  if (!read.ok) throw new Error(read.error.join('\n'));
  const settings = read.value;
  const keys = await readKeys(settings.key);
  await runExecutor({
    settings,
    places: { ...common, socket: settings.socket, agentState: settings.run },
    log,
    listen: async (executor) => {
      const server = await listenForMembers(executor, settings, keys, log);
      console.log('listens');
      return server;
    },
  });
}

await Promise.all(process.argv.slice(2).map(serve));
