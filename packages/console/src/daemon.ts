/** A client for the local daemon's console socket. */
import { Agent, request } from 'node:http';

export interface DaemonAnswer {
  readonly status: number;
  readonly type: string;
  readonly body: string;
}

/** @throws Error if the daemon is not running or does not respond in time. */
export type DaemonClient = (path: string) => Promise<DaemonAnswer>;

const answerTimeoutMs = 8000;
/** Maximum number of concurrent requests to the daemon; further ones are queued here. */
const concurrentMax = 8;

export function daemonAt(socketPath: string): DaemonClient {
  const agent = new Agent({ keepAlive: true, maxSockets: concurrentMax });
  return (path) =>
    new Promise((resolve, reject) => {
      const outgoing = request({ socketPath, path, agent, timeout: answerTimeoutMs }, (incoming) => {
        const parts: Buffer[] = [];
        incoming.on('data', (part: Buffer) => parts.push(part));
        incoming.on('error', reject);
        incoming.on('end', () => {
          const type = incoming.headers['content-type'] ?? 'text/plain';
          resolve({ status: incoming.statusCode ?? 500, type, body: Buffer.concat(parts).toString('utf8') });
        });
      });
      outgoing.on('timeout', () => outgoing.destroy(new Error('the daemon is not responding')));
      outgoing.on('error', reject);
      outgoing.end();
    });
}
