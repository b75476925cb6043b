/**
 * A real server behind a load balancer: `node real-server.ts PORT`. Every page contains the host name. Data posted to
 * `/echo` is echoed as it arrives, for as long as the client keeps the connection open.
 */
import { createServer } from 'node:http';
import { hostname } from 'node:os';

const server = createServer((request, response) => {
  if (request.url === '/echo') {
    request.pipe(response);
    request.on('error', () => response.destroy()); // the client has disconnected
    return;
  }
  response.setHeader('connection', 'close').end(`${hostname()}\n`);
});
server.requestTimeout = 0; // an echo request never ends
server.listen(Number(process.argv[2]), () => process.stdout.write('ready\n'));
