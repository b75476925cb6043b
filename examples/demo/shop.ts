/** The web server of the sandbox: `node shop.ts HOST PORT`. While the file of a mistake exists on its node, it fails. */
import { existsSync } from 'node:fs';
import { createServer } from 'node:http';
import { basename, dirname, join } from 'node:path';

const [host, port] = process.argv.slice(2);
/** `LoopbackCluster.agentDirectory` of this node. */
const directory = process.env['HA_RSCTMP'] ?? '';

function exitIfBroken(): void {
  if (!existsSync(join(directory, 'webserver.broken'))) return;
  process.stderr.write('shop: [emerg] unknown directive "lisen" in /etc/shop/shop.conf:12\n');
  process.exit(1);
}

exitIfBroken();
setInterval(exitIfBroken, 500);
createServer((_request, response) => response.end(`The shop is served by ${basename(dirname(directory))}.\n`)).listen(
  Number(port),
  host,
  () => process.stdout.write(`shop: listening on ${host}:${port}\n`),
);
