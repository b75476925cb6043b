/** The paths that a bundle replica and its host share. `packages/daemon/container/init` uses the same ones. */
import { join } from 'node:path';

/** In the container: Node, the executor, our agents and helper programs. */
export const runtimeInside = '/usr/lib/systole-container';

export const nodeInside = join(runtimeInside, 'node');

/** In the container: the directory that it shares with its host. */
export const sharedInside = '/run/systole';

/** The same directory on the host. */
export const sharedDirectory = (sockets: string, node: string): string => join(sockets, encodeURIComponent(node));

/** The executor's socket in that directory. */
export const linkSocket = 'link.sock';

/** The environment variable that holds the replica's node name. */
export const nodeVariable = 'SYSTOLE_NODE_NAME';
