/** Real servers with sloppy responses, and a keepalived check for each. Run as a program, it serves them on the loopback interface. */
import { createHash } from 'node:crypto';
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { createServer } from 'node:net';

const ok = 'HTTP/1.1 200 OK\r\n';
const chunks = '2\r\nok\r\n0\r\n\r\n';
const digest = (text: string): string => `digest ${createHash('md5').update(text).digest('hex')}`;
const onlyIf = (pattern: RegExp) => (request: string) =>
  pattern.test(request) ? `${ok}\r\n` : 'HTTP/1.1 400 Bad\r\n\r\n';

/** The response, and further settings of the check's URL. */
const pages: readonly (readonly [string | ((request: string) => string), string?])[] = [
  [`${ok}Content-Length: 2\r\n\r\nok`],
  [`${ok}Content-Length: 2\r\nContent-Length: 3\r\n\r\nok`, digest('ok')],
  [`${ok}Content-Length: 40\r\n\r\nsynced\r\n`],
  [`${ok}Content-Length: 4\r\n\r\nsynced\r\n`, digest('sync')],
  [`${ok}Content-Length: 4\r\n\r\nsynced\r\n`, 'regex synced'],
  [`${ok}Content-Length: many\r\nMy Header: 1\r\nno colon\r\n\r\nok`],
  [`${ok}Transfer-Encoding: chunked\r\n\r\n${chunks}`, digest(chunks)],
  [`${ok}Transfer-Encoding: chunked\r\n\r\nnot in chunks`],
  ['ICY 200 OK\r\n\r\n'],
  [onlyIf(/^Host: 127\.0\.0\.1:\d+\r$/mu)],
  [onlyIf(/^GET \/ HTTP\/1\.0\r\nUser-Agent: KeepAliveClient\r/u)],
  ['HTTP/1.1 503 Busy\r\n\r\n'],
  ['HTTP/1.1 302 Found\r\n\r\n'],
  ['HTTP/1.1 302 Found\r\n\r\n', 'status_code 302'],
  [`${ok}\r\nok`, digest('other')],
  [`${ok}\r\nok`, 'regex down'],
  ['ok\r\n'],
  [''],
];
/** The response codes of DNS servers that return no records. */
const dnsCodes = [0, 2, 3];
const [firstPagePort, firstDnsPort] = [8000, 8100];

const realServer = (port: number, check: string): string => `real_server 127.0.0.1 ${port} {\n${check}\n}`;

export const configuration = `virtual_server 10.9.0.1 80 {
protocol TCP
lb_kind NAT
warmup 0
connect_timeout 30
${pages.map(([, url = ''], index) => realServer(firstPagePort + index, `HTTP_GET {\nurl {\npath /\n${url}\n}\n}`)).join('\n')}
${dnsCodes.map((_code, index) => realServer(firstDnsPort + index, 'DNS_CHECK {\nname www.example.org\n}')).join('\n')}
}
`;

if (import.meta.main) {
  for (const [index, [page]] of pages.entries()) {
    const server = createServer((socket) => {
      socket.on('error', () => undefined); // a check may hang up first
      socket.once('data', (request) => socket.end(typeof page === 'string' ? page : page(request.toString())));
    });
    await once(server.listen(firstPagePort + index, '127.0.0.1'), 'listening');
  }
  for (const [index, code] of dnsCodes.entries()) {
    const socket = createSocket('udp4').on('message', (query, { port, address }) => {
      socket.send(
        Buffer.concat([query.subarray(0, 2), Buffer.from([0x85, 0x80 + code]), query.subarray(4)]),
        port,
        address,
      );
    });
    await once(socket.bind(firstDnsPort + index, '127.0.0.1'), 'listening');
  }
  console.log('ready');
}
