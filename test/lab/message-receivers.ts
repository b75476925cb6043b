/** Test receivers for alerts: a webhook endpoint and an SMTP server that record what they receive. */
import { createServer, type IncomingMessage } from 'node:http';
import { createServer as createPlainServer, type AddressInfo, type Server, type Socket } from 'node:net';

export interface Received {
  readonly headers: IncomingMessage['headers'];
  readonly body: string;
}

interface Place {
  readonly host?: string;
  /** 0 selects any free port. */
  readonly port?: number;
}

interface Receiver<T> extends AsyncDisposable {
  readonly port: number;
  readonly received: readonly T[];
}

/** Responds to each request with the code that `status` returns. */
export async function webhookReceiver(
  status: () => number = () => 200,
  { host = '127.0.0.1', port = 0 }: Place = {},
): Promise<Receiver<Received>> {
  const received: Received[] = [];
  const server = createServer((request, response) => {
    let body = '';
    request.setEncoding('utf8');
    request.on('data', (part: string) => (body += part));
    request.on('end', () => {
      const code = status();
      if (code < 300) received.push({ headers: request.headers, body });
      if (code === 429) response.setHeader('retry-after', '60');
      response.writeHead(code, code >= 300 && code < 400 ? { location: '/elsewhere' } : {}).end(`answer ${code}\n`);
    });
  });
  return opened(server, received, { host, port });
}

/** An unencrypted SMTP server that records each message together with its commands. */
export async function postReceiver({ host = '127.0.0.1', port = 0 }: Place = {}): Promise<Receiver<string>> {
  const received: string[] = [];
  const server = createPlainServer((socket) => {
    converse(socket, (text) => received.push(text));
  });
  return opened(server, received, { host, port });
}

function converse(socket: Socket, take: (text: string) => void): void {
  let waiting = '';
  let told: string[] = [];
  let isInMessage = false;
  const answer = (line: string): void => void socket.write(`${line}\r\n`);
  answer('220 receiver');
  socket.on('error', () => undefined); // a client may disconnect abruptly after sending its message
  socket.setEncoding('utf8');
  socket.on('data', (part: string) => {
    const lines = (waiting + part).split('\r\n');
    waiting = lines.pop() ?? '';
    for (const line of lines) {
      told.push(line);
      if (isInMessage) {
        if (line !== '.') continue;
        isInMessage = false;
        take(told.join('\n'));
        told = [];
        answer('250 taken');
      } else if (line === 'DATA') {
        isInMessage = true;
        answer('354 go on');
      } else if (line === 'QUIT') socket.end('221 bye\r\n');
      else answer('250 receiver');
    }
  });
}

async function opened<T>(server: Server, received: readonly T[], place: Place): Promise<Receiver<T>> {
  await new Promise<void>((resolve) => void server.listen({ ...place }, resolve));
  return {
    port: (server.address() as AddressInfo).port,
    received,
    [Symbol.asyncDispose]: () => new Promise((resolve) => void server.close(() => resolve())),
  };
}
