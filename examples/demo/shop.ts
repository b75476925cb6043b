/**
 * The web server of the sandbox: `node shop.ts HOST PORT [REDIS]`. It counts its visits in that Redis server. While the file of a mistake
 * exists on its node, it fails.
 */
import { execFile } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { promisify } from 'node:util';

const [host, port, redis] = process.argv.slice(2);
/** `DemoCluster.agentDirectory` of this node. */
const directory = process.env['HA_RSCTMP'] ?? '';

function exitIfBroken(): void {
  if (!existsSync(join(directory, 'webserver.broken'))) return;
  process.stderr.write('shop: [emerg] unknown directive "lisen" in /etc/shop/shop.conf:12\n');
  process.exit(1);
}

async function countVisit(address: string): Promise<string> {
  const [, password = ''] = /^requirepass (.*)/mu.exec(readFileSync('/etc/redis/redis.conf', 'utf8')) ?? [];
  const options = { env: { ...process.env, REDISCLI_AUTH: password }, timeout: 3000 };
  return await promisify(execFile)('redis-cli', ['-e', '-h', address, 'INCR', 'visits'], options).then(
    ({ stdout }) => `This is visit ${stdout.trim()}, as counted by Redis.\n`,
    () => `Redis does not respond at ${address}.\n`,
  );
}

exitIfBroken();
setInterval(exitIfBroken, 500);
createServer(({ url }, response) => {
  response.write(`The shop is served by ${process.env['SYSTOLE_NODE_NAME']}.\n`);
  if (redis === undefined || url !== '/') response.end();
  else void countVisit(redis).then((text) => response.end(text));
}).listen(Number(port), host, () => process.stdout.write(`shop: listening on ${host}:${port}\n`));
