/**
 * The socket that the Pacemaker-compatible programs (`packages/ra/helpers`) use on a remote node. Calls are forwarded
 * to the member that holds the node.
 */
import { chmodSync, existsSync, mkdirSync, unlinkSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import type { Server as Listener } from 'node:net';
import { dirname } from 'node:path';
import { routes } from '@systole/api';

/** Far more than agents need. Whole configurations must be changed on a member. */
const bodyBytesMax = 1024 * 1024;
const tooLarge =
  'e calls larger than 1 MiB are not supported on a remote node: run the command on a member of the cluster\nx 64\n';

/** `ask` maps the body of a call to the text of its reply, or to undefined if no member is connected. */
export async function serveAgents(path: string, ask: (body: string) => Promise<string | undefined>): Promise<Server> {
  const server = createServer((request, response) => {
    if (request.method !== 'POST' || request.url !== routes.runTool.path) {
      response
        .writeHead(404, { 'content-type': 'text/plain' })
        .end('this is a remote node: run the command on a member of the cluster\n');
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

/** Listens on a Unix socket that only this user can access. */
export async function listenOnPath(server: Listener, path: string): Promise<void> {
  mkdirSync(dirname(path), { recursive: true });
  if (existsSync(path)) unlinkSync(path); // left by the previous run
  await new Promise<void>((resolve, reject) => {
    server.once('error', reject);
    server.listen(path, resolve);
  });
  chmodSync(path, 0o600);
}
