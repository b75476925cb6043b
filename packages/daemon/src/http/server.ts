/**
 * Serves the interface on a Unix socket. Only users who may open the socket can ask anything; what each of them may do is decided in
 * `request/caller-access.ts`.
 */
import { chmodSync, chownSync, existsSync, mkdirSync, readFileSync, unlinkSync } from 'node:fs';
import { connect } from 'node:net';
import { dirname } from 'node:path';
import { createAdaptorServer, type ServerType } from '@hono/node-server';
import { SystoleError } from '@systole/kernel';
import type { App } from './request/respond.ts';
import { clusterUserIds } from '@systole/linux/system/cluster-user';

export interface SocketOptions {
  readonly path: string;
  /** Name of the group whose members may use it. */
  readonly group?: string;
}

/** @throws SystoleError where another daemon has the socket, or the group is unknown. */
export async function serve(app: App, { path, group }: SocketOptions): Promise<ServerType> {
  mkdirSync(dirname(path), { recursive: true });
  if (existsSync(path)) {
    if (await answers(path)) throw new SystoleError('refused', `another systoled serves ${path} already`);
    unlinkSync(path); // left behind by a daemon that was killed
  }
  const server = createAdaptorServer({
    fetch: (request, environment) => app.fetch(request, environment),
  });
  await new Promise<void>((resolve, reject) => {
    server.once('error', reject);
    server.listen(path, resolve);
  });
  chmodSync(path, group === undefined ? 0o600 : 0o660);
  const own = process.getuid?.() ?? 0;
  if (group !== undefined) chownSync(path, own, groupId(group));
  else if (own === 0) giveToClusterUser(path);
  return server;
}

/** Alert agents run as the cluster's user, and ask for the name of the cluster. */
function giveToClusterUser(path: string): void {
  const user = clusterUserIds();
  if (user === undefined) return;
  try {
    chownSync(path, user.uid, 0);
  } catch (error) {
    // A container may not know the user, or not let root give files away: such agents then do without the name.
    const { code = '' } = error as NodeJS.ErrnoException;
    if (!['EPERM', 'EINVAL'].includes(code)) throw error;
  }
}

const answers = (path: string): Promise<boolean> =>
  new Promise((resolve) => {
    const socket = connect(path, () => {
      socket.destroy();
      resolve(true);
    });
    socket.once('error', () => resolve(false));
  });

function groupId(name: string): number {
  const entry = readFileSync('/etc/group', 'utf8')
    .split('\n')
    .map((one) => one.split(':'))
    .find(([group]) => group === name);
  if (entry === undefined) throw new SystoleError('notFound', `there is no group ${name} (api.group)`);
  return Number(entry[2]);
}
