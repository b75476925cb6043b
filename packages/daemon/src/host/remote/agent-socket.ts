/**
 * The socket that Pacemaker's helper programs ask on a remote node (`packages/ra/helpers`). What they ask goes to the member
 * that holds the node, and is answered there.
 */
import { chmodSync, existsSync, mkdirSync, unlinkSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import type { Server as Listener } from 'node:net';
import { dirname } from 'node:path';
import { routes } from '@systole/api';

/** What agents ask fits many times. Whole configurations are changed on members. */
const bodyBytesMax = 1024 * 1024;
const tooLarge = 'e a call of more than 1 MiB is made on a member of the cluster, not on a remote node\nx 64\n';

/** `ask`: the body of a call → the text of its answer, or undefined where nobody can be asked. */
export async function serveAgents(path: string, ask: (body: string) => Promise<string | undefined>): Promise<Server> {
  const server = createServer((request, response) => {
    if (request.method !== 'POST' || request.url !== routes.agentCommand) {
      response
        .writeHead(404, { 'content-type': 'text/plain' })
        .end('this is a remote node: ask a member of the cluster\n');
      return;
    }
    const parts: Buffer[] = [];
    let size = 0;
    request.on('data', (part: Buffer) => {
      size += part.length;
      if (size <= bodyBytesMax) parts.push(part);
    });
    request.on('end', () => {
      if (size > bodyBytesMax) {
        response.writeHead(200, { 'content-type': 'text/plain' }).end(tooLarge);
        return;
      }
      void ask(Buffer.concat(parts).toString('latin1')).then((answer) => {
        const text = answer ?? 'e no member of the cluster is connected to this remote node\nx 102\n';
        response.writeHead(200, { 'content-type': 'text/plain' }).end(text);
      });
    });
  });
  await listenOnPath(server, path);
  return server;
}

/** On a Unix socket for this user alone. */
export async function listenOnPath(server: Listener, path: string): Promise<void> {
  mkdirSync(dirname(path), { recursive: true });
  if (existsSync(path)) unlinkSync(path); // left by the run before
  await new Promise<void>((resolve, reject) => {
    server.once('error', reject);
    server.listen(path, resolve);
  });
  chmodSync(path, 0o600);
}
