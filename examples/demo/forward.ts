/**
 * Forwards connections between a loopback address of this host and the sandbox's network, through a Unix socket. The program is the half
 * inside that network: `node forward.ts SOCKET HOST PORT`.
 */
import { once } from 'node:events';
import { rmSync } from 'node:fs';
import { connect, createServer, type ListenOptions, type NetConnectOpts, type Server } from 'node:net';
import { pipeline } from 'node:stream';

export async function forward(from: ListenOptions, to: NetConnectOpts): Promise<Server> {
  // An error closes both connections, which is how a client learns that the node is off.
  const server = createServer({ allowHalfOpen: true }, (client) =>
    pipeline(client, connect({ ...to, allowHalfOpen: true }), client, () => undefined),
  );
  await once(server.listen(from), 'listening');
  return server;
}

if (import.meta.main) {
  const [path = '', host = '', port = ''] = process.argv.slice(2);
  // A power cut leaves the socket behind.
  rmSync(path, { force: true });
  await forward({ path }, { host, port: Number(port) });
}
