/** Where a replica of a bundle and its host find each other's files. `packages/daemon/container/init` knows the same places. */
import { join } from 'node:path';

/** In the container: Node, the executor, our agents and helper programs. */
export const runtimeInside = '/usr/lib/systole-container';

export const nodeInside = join(runtimeInside, 'node');

/** In the container: the folder that it shares with its host. */
export const sharedInside = '/run/systole';

/** The same folder on the host. */
export const sharedFolder = (sockets: string, node: string): string => join(sockets, encodeURIComponent(node));

/** In that folder: where the executor listens. */
export const linkSocket = 'link.sock';

/** In the container's environment: the name of its node. */
export const nodeVariable = 'SYSTOLE_NODE_NAME';
