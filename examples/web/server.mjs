// Responds to every request with the host name, and writes its PID file once it is listening: node server.mjs PORT
// PIDFILE
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { hostname } from 'node:os';

const [port, pidFile] = process.argv.slice(2);
createServer((_request, response) => response.setHeader('connection', 'close').end(`${hostname()}\n`)).listen(
  Number(port),
  () => {
    writeFileSync(pidFile, String(process.pid));
  },
);
process.on('SIGTERM', () => process.exit(0));
