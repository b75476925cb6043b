/**
 * Serves the API on a Unix socket. The socket's permissions control who can connect, and `request/caller-access.ts`
 * what each caller may do.
 */
import { chmodSync, chownSync, existsSync, mkdirSync, unlinkSync } from 'node:fs';
import { connect } from 'node:net';
import { dirname } from 'node:path';
import { createAdaptorServer, type ServerType } from '@hono/node-server';
import { ignoringCodes, SystoleError } from '@systole/kernel';
import type { App } from './request/respond.ts';
import { clusterUser, localUser } from '@systole/linux/system/accounts';
import { findAccount } from '@systole/machine/system/find-account';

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
  if (group !== undefined) chownSync(path, own, await groupId(group));
  else if (own === 0) giveToClusterUser(path);
  return server;
}

/** Alert agents run as the cluster user and need the socket to query the cluster's name. */
function giveToClusterUser(path: string): void {
  const user = localUser(clusterUser);
  if (user === undefined) return;
  // In a container the user may be unmapped, or root may lack CAP_CHOWN. Alert agents then run without the name.
  ignoringCodes(['EPERM', 'EINVAL'], () => chownSync(path, user.id, 0));
}

const answers = (path: string): Promise<boolean> =>
  new Promise((resolve) => {
    const socket = connect(path, () => {
      socket.destroy();
      resolve(true);
    });
    socket.once('error', () => resolve(false));
  });

async function groupId(name: string): Promise<number> {
  const group = await findAccount('group', name);
  if (group === undefined) throw new SystoleError('notFound', `group ${name} does not exist (api.group)`);
  return group.id;
}
