/**
 * Serves the API on a Unix socket. The socket's permissions control who can connect, and `request/caller-access.ts`
 * what each caller may do.
 */
import { chmodSync, chownSync, existsSync, mkdirSync, readFileSync, unlinkSync } from 'node:fs';
import { connect } from 'node:net';
import { dirname } from 'node:path';
import { createAdaptorServer, type ServerType } from '@hono/node-server';
import { ignoringCodes, SystoleError } from '@systole/kernel';
import type { App } from './request/respond.ts';
import { clusterUserIds } from '@systole/linux/system/cluster-user';

export interface SocketOptions {
  readonly path: string;
  /** The group whose members may use the socket. */
  readonly group?: string;
}

/** @throws SystoleError if another daemon is using the socket, or the group does not exist. */
export async function serve(app: App, { path, group }: SocketOptions): Promise<ServerType> {
  mkdirSync(dirname(path), { recursive: true });
  if (existsSync(path)) {
    if (await answers(path)) throw new SystoleError('refused', `another systoled is already serving ${path}`);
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

/** Alert agents run as the cluster user and need the socket to query the cluster's name. */
function giveToClusterUser(path: string): void {
  const user = clusterUserIds();
  if (user === undefined) return;
  // In a container the user may be unmapped, or root may lack CAP_CHOWN. Alert agents then run without the name.
  ignoringCodes(['EPERM', 'EINVAL'], () => chownSync(path, user.uid, 0));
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
  if (entry === undefined) throw new SystoleError('notFound', `group ${name} does not exist (api.group)`);
  return Number(entry[2]);
}
