/** Has the agent rehearse on a temporary MariaDB server with this machine's settings. The real server is not touched. */
import { once } from 'node:events';
import { chmodSync, mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { rehearse } from '@systole/ra/mariadb/rehearsal';
import { runFile } from '../system/run-file.ts';
import { newSecrets, storeSecrets } from './credentials.ts';
import { scratchOptions } from './mariadb-scratch.ts';

/** The machine may be busy with the real server. */
const responseS = 30;

async function freePorts(count: number): Promise<readonly string[]> {
  const listeners = Array.from({ length: count }, () => createServer().listen(0, '127.0.0.1'));
  await Promise.all(listeners.map((one) => once(one, 'listening')));
  const ports = listeners.map((one) => String((one.address() as AddressInfo).port));
  await Promise.all(listeners.map((one) => once(one.close(), 'close')));
  return ports;
}

/** Returns what has failed. `printed` is the output of `my_print_defaults`. */
export async function rehearseMariadb(
  user: string,
  printed: string,
  dataDirectory: string,
): Promise<string | undefined> {
  // /tmp may be in memory.
  using scratch = mkdtempDisposableSync('/var/tmp/systole-rehearsal-');
  const { path } = scratch;
  const [config, credentials] = [`${path}/server.cnf`, `${path}/credentials`];
  writeFileSync(config, scratchOptions(printed, dataDirectory, path), { mode: 0o400 });
  await runFile('sh', ['-ec', 'chown "$0" "$1"; install -d -o "$0" -m 700 "$2/tmp" "$2/data"', user, config, path]);
  chmodSync(path, 0o711);
  await storeSecrets(credentials, user, await newSecrets());
  const [port = '', copyPort = ''] = await freePorts(2);
  const parameters = { config, credentials, user, port, copy_port: copyPort, response_timeout: String(responseS) };
  return await rehearse(parameters, `${path}/agent`);
}
