/** Accepts and closes connections on one TCP port for a few seconds, so that other members can test the firewall. */
import { once } from 'node:events';
import { createServer, type Server } from 'node:net';

/** The port closes by itself if the command that has opened it is interrupted. */
const lifetimeMs = 60_000;

export class PortProbe {
  #server: Server | undefined;

  /** Closes the previous port. Zero opens no new one. @throws if the port is in use. */
  async listen(port: number): Promise<void> {
    this.#server?.close();
    this.#server = undefined;
    if (port === 0) return;
    const server = createServer((socket) => socket.destroy()).unref();
    this.#server = server;
    await once(server.listen({ port, signal: AbortSignal.timeout(lifetimeMs) }), 'listening');
    server.on('error', () => server.close());
  }
}
