/**
 * `replica BOOT`: the executor inside a bundle replica, started by `packages/daemon/container/init`. It is a remote
 * node's executor without a configuration file or key, and its host connects through a Unix socket. `BOOT`
 * distinguishes this container from earlier ones with the same name.
 */
import { mkdirSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import process from 'node:process';
import { agentPlaces, startAnnouncer } from './host/agent-places.ts';
import { listenOnPath } from './host/remote/agent-socket.ts';
import { runExecutor } from './host/remote/run-executor.ts';
import { linkSocket, nodeInside, nodeVariable, runtimeInside, sharedInside } from './host/replica/layout.ts';
import { createLogger } from '@systole/linux/system/log';
import { setProcessName } from '@systole/linux/system/process-name';

/**
 * The environment from the image and the bundle's options, before `init` removed the variables that would affect Node.
 */
function containerEnvironment(): Readonly<Record<string, string>> {
  const settings = readFileSync(`/proc/${process.ppid}/environ`, 'utf8').matchAll(/([^=\0]+)=([^\0]*)/gu);
  return Object.fromEntries([...settings].map(([, name = '', value = '']) => [name, value]));
}

setProcessName('systole-replica');

const [boot = ''] = process.argv.slice(2);
const boots = join(sharedInside, 'boots');
const run = join(boots, boot);
mkdirSync(run, { recursive: true, mode: 0o700 });
for (const name of readdirSync(boots)) if (name !== boot) rmSync(join(boots, name), { recursive: true });

const node = process.env[nodeVariable] ?? '';
const log = createLogger('info', node, '');
const socket = join(sharedInside, 'systole.sock');
const places = agentPlaces(
  { agents: [], environment: containerEnvironment(), socket },
  join(runtimeInside, 'packages'),
  await startAnnouncer(log),
);
await runExecutor({
  settings: { node, run, state: join(run, 'state'), socket, onLost: 'keep', lostAfterMs: 0 },
  places: { ...places, node: nodeInside },
  log,
  listen: async (executor) => {
    const server = createServer((link) => executor.accept(link));
    await listenOnPath(server, join(sharedInside, linkSocket));
    log.info({ event: 'remote.ready', pid: process.pid }, `${node} is waiting for its host to connect`);
    return server;
  },
});
process.exit();
