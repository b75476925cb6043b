/**
 * Links between members and remote nodes are TLS 1.3 with a key that both have, and messages in frames: four bytes of length,
 * then JSON. The exchange is ephemeral, so that what was recorded stays secret when a key is lost.
 */
import type { Socket } from 'node:net';

/** Such keys are bound to SHA-256: with TLS_AES_256_GCM_SHA384 alone there is no handshake. */
export const tlsOptions = {
  minVersion: 'TLSv1.3',
  ciphers: 'TLS_CHACHA20_POLY1305_SHA256:TLS_AES_128_GCM_SHA256',
} as const;

/** Whose key is meant, and which: `CLUSTER/NODE/KEY`. */
export const identityOf = (cluster: string, node: string, key: number): string => `${cluster}/${node}/${key}`;

/** A node that runs a thousand resources tells of all of them in one frame. */
export const frameBytesMax = 16 * 1024 * 1024;

export function sendFrame(socket: Pick<Socket, 'write'>, message: object): void {
  const body = Buffer.from(JSON.stringify(message));
  const head = Buffer.alloc(4);
  head.writeUInt32BE(body.length);
  socket.write(Buffer.concat([head, body]));
}

/** Cuts what arrives into messages. `failed`: what comes is no frame, and the link is of no use any more. */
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
          failed(`a frame of ${wanted} bytes`);
          return;
        }
      } else {
        wanted = 4;
        let message: unknown;
        try {
          message = JSON.parse(taken.toString('utf8'));
        } catch {
          failed(`no JSON: ${JSON.stringify(taken.subarray(0, 80).toString('latin1'))}`);
          return;
        }
        read(message);
      }
      isHead = !isHead;
    }
  });
}

/** What OpenSSL says of a handshake, in words that say what to do. */
export function handshakeProblem(error: NodeJS.ErrnoException, node: string, where: string, key: number): string {
  const { code = '', message } = error;
  if (/DECRYPT_ERROR|BINDER/.test(code))
    return `${node} has another key: systole remote key ${node}, then copy the file`;
  if (/HANDSHAKE_FAILURE/.test(code)) return `${where} does not know ${node} of this cluster with key ${key}`;
  if (/^ERR_SSL|EPROTO/.test(code)) return `${where} is no systole-remote`;
  if (code === 'ENOTFOUND' || code === 'EAI_AGAIN') return `no address for ${node}`;
  if (code === 'ECONNREFUSED') return 'connection refused';
  return message;
}
