/**
 * A PostgreSQL client that inserts a numbered row every 10 ms, and reconnects after any error. Run it in the client machine as
 * `node row-writer.ts ADDRESS [USER]`. It prints each result like `probe.ts`, with the number of an acknowledged row in `from`.
 */
import { connect, type Socket } from 'node:net';
import process from 'node:process';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Answer } from './probe.ts';

const everyMs = 10;
const timeoutMs = 250;
const [host = '', user = 'postgres'] = process.argv.slice(2);

function message(type: string, text: string): Buffer {
  const length = Buffer.alloc(4);
  length.writeInt32BE(text.length + 4);
  return Buffer.concat([Buffer.from(type), length, Buffer.from(text)]);
}

/** Resolves to everything up to the server's ReadyForQuery, or to an empty string. */
function exchange(socket: Socket, request: Buffer): Promise<string> {
  return new Promise((resolve) => {
    let reply = '';
    const timer = setTimeout(() => finish(''), timeoutMs);
    const finish = (text: string): void => {
      clearTimeout(timer);
      socket.removeAllListeners('data').removeAllListeners('close');
      resolve(text);
    };
    socket.on('close', () => finish(''));
    socket.on('data', (chunk: Buffer) => {
      reply += chunk.toString('latin1');
      if (reply.endsWith('Z\0\0\0\u0005I')) finish(reply);
    });
    socket.write(request);
  });
}

let session: Socket | undefined;
for (let row = 1; ; row++) {
  const asked = Date.now();
  const socket = session ?? connect(5432, host).on('error', () => undefined);
  const isReady =
    session !== undefined || (await exchange(socket, message('', `\0\u0003\0\0user\0${user}\0\0`))) !== '';
  const isStored =
    isReady && (await exchange(socket, message('Q', `INSERT INTO orders VALUES (${row})\0`))).includes('INSERT 0 1');
  session = isStored ? socket : undefined;
  if (!isStored) socket.destroy();
  const answer: Answer = { asked, answered: Date.now(), ...(isStored ? { from: String(row) } : {}) };
  process.stdout.write(`${JSON.stringify(answer)}\n`);
  await sleep(Math.max(0, asked + everyMs - Date.now()));
}
