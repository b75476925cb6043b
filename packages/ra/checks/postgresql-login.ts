/**
 * postgresql-login HOST PORT: logs in as `postgres`, and prints the server's SQLSTATE, or `accepted`, `password` or `closed`.
 * libpq reports only the text of a refused connection, which may be translated. HOST may be the directory of the Unix socket.
 */
import { connect } from 'node:net';
import process from 'node:process';

const protocolVersion = 0x3_00_00;
/** A type byte, and a length that includes itself. */
const headerBytes = 5;

function startupMessage(): Buffer {
  const message = Buffer.from('\0\0\0\0\0\0\0\0user\0postgres\0database\0postgres\0\0');
  message.writeUInt32BE(message.length);
  message.writeUInt32BE(protocolVersion, 4);
  return message;
}

/** Undefined if the login continues. */
function resultOf(type: string, body: Buffer): string | undefined {
  if (type === 'Z') return 'accepted';
  if (type === 'R') return body.readUInt32BE() === 0 ? undefined : 'password';
  return type === 'E' ? /(?:^|\0)C(\w{5})\0/u.exec(body.toString('latin1'))?.[1] : undefined;
}

async function logIn(host: string, port: string): Promise<string> {
  const socket = host.startsWith('/') ? connect(`${host}/.s.PGSQL.${port}`) : connect(Number(port), host);
  socket.write(startupMessage());
  let pending = Buffer.alloc(0);
  for await (const chunk of socket) {
    pending = Buffer.concat([pending, chunk as Buffer]);
    while (pending.length >= headerBytes && pending.length > pending.readUInt32BE(1)) {
      const end = 1 + Math.max(pending.readUInt32BE(1), 4);
      const result = resultOf(pending.toString('latin1', 0, 1), pending.subarray(headerBytes, end));
      if (result !== undefined) return result;
      pending = pending.subarray(end);
    }
  }
  return 'closed';
}

const [host = '', port = ''] = process.argv.slice(2);
const result = await logIn(host, port).catch((error: unknown) => {
  process.stderr.write(`${String(error)}\n`);
  return 'closed';
});
process.stdout.write(`${result}\n`);
