/**
 * Links between members and remote nodes use TLS 1.3 with a pre-shared key. Each message is a frame: a four-byte length
 * followed by JSON. The key exchange is ephemeral, which gives forward secrecy.
 */
import type { Socket } from 'node:net';

/** Pre-shared keys are bound to SHA-256, so the handshake fails if only TLS_AES_256_GCM_SHA384 is offered. */
export const tlsOptions = {
  minVersion: 'TLSv1.3',
  ciphers: 'TLS_CHACHA20_POLY1305_SHA256:TLS_AES_128_GCM_SHA256',
} as const;

/** The PSK identity: `CLUSTER/NODE/KEY`. */
export const identityOf = (cluster: string, node: string, key: number): string => `${cluster}/${node}/${key}`;

/** Large enough for a node to report a thousand resources in one frame. */
export const frameBytesMax = 16 * 1024 * 1024;

export function sendFrame(socket: Pick<Socket, 'write'>, message: object): void {
  const body = Buffer.from(JSON.stringify(message));
  const head = Buffer.alloc(4);
  head.writeUInt32BE(body.length);
  socket.write(Buffer.concat([head, body]));
}

/** Splits a stream into messages. `failed` is called on an invalid frame, after which the link is unusable. */
export function readFrames(socket: Socket, read: (message: unknown) => void, failed: (reason: string) => void): void {
  let parts: Buffer[] = [];
  let size = 0;
  let wanted = 4;
  let isHead = true;
  socket.on('data', (chunk: Buffer) => {
    parts.push(chunk);
    size += chunk.length;
    while (size >= wanted) {
      const whole = Buffer.concat(parts);
      const taken = whole.subarray(0, wanted);
      const rest = whole.subarray(wanted);
      parts = [rest];
      size = rest.length;
      if (isHead) {
        wanted = taken.readUInt32BE();
        if (wanted > frameBytesMax || wanted === 0) {
          failed(`invalid frame length: ${wanted} bytes`);
          return;
        }
      } else {
        wanted = 4;
        let message: unknown;
        try {
          message = JSON.parse(taken.toString('utf8'));
        } catch {
          failed(`invalid JSON: ${JSON.stringify(taken.subarray(0, 80).toString('latin1'))}`);
          return;
        }
        read(message);
      }
      isHead = !isHead;
    }
  });
}

/** Translates a connection or TLS handshake error into a message for operators. */
export function handshakeProblem(error: NodeJS.ErrnoException, node: string, where: string, key: number): string {
  const { code = '', message } = error;
  if (/DECRYPT_ERROR|BINDER/.test(code))
    return `${node} has a different key: run systole remote key ${node}, then copy the file to it`;
  if (/HANDSHAKE_FAILURE/.test(code)) return `${where} does not know ${node} of this cluster with key ${key}`;
  if (/^ERR_SSL|EPROTO/.test(code)) return `${where} is not a systole-remote service`;
  if (code === 'ENOTFOUND' || code === 'EAI_AGAIN') return `no address for ${node}`;
  if (code === 'ECONNREFUSED') return 'connection refused';
  return message;
}
