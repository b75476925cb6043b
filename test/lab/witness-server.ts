/**
 * An HTTP server with one object and conditional writes: `witness-server.ts HOST PORT FLAG`. It ignores the conditions
 * while the file FLAG exists.
 */
import { existsSync } from 'node:fs';
import { createServer } from 'node:http';
import { text } from 'node:stream/consumers';

const [host, port, flag = ''] = process.argv.slice(2);
let stored: string | undefined;
let version = 0;

createServer((request, response) => {
  void text(request).then((body) => {
    const etag = `"${version}"`;
    if (request.method === 'GET') return response.writeHead(stored === undefined ? 404 : 200, { etag }).end(stored);
    const isCurrent = stored === undefined ? 'if-none-match' in request.headers : request.headers['if-match'] === etag;
    if (!isCurrent && !existsSync(flag)) return response.writeHead(412).end();
    [stored, version] = [body, version + 1];
    return response.writeHead(200, { etag: `"${version}"` }).end();
  });
}).listen(Number(port), host, () => process.stdout.write('listening\n'));
