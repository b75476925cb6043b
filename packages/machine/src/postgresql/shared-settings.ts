/** The configuration files that a new node gets from a running server. Only Debian keeps them outside the data. */
import { existsSync, globSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { runFileSync } from '../system/run-file.ts';
import { replaceConfig } from './config-files.ts';
import { isDebianLayout } from './debian.ts';
import { type LocalServer, runAs } from './local-server.ts';

/** A node's own files are saved here. Beside the new ones, they would be reported as a difference between the nodes. */
const savedRoot = '/var/backups/systole-postgresql';

/** Undefined if the server's user, who controls the path, cannot read it. */
function readable({ owner }: LocalServer, path: string): string | undefined {
  const { status, stdout } = runFileSync('runuser', ['-u', owner, '--', 'sh', '-c', 'test -f "$0" && cat "$0"', path]);
  return status === 0 ? stdout : undefined;
}

/** The text of each file, by path. It includes the certificates that the settings name, because the server does not start without them. */
export function sharedSettings(server: LocalServer): Readonly<Record<string, string>> | undefined {
  if (!isDebianLayout(server)) return undefined;
  const read = (paths: readonly string[]) =>
    paths.flatMap((path) => {
      const text = readable(server, path);
      return text === undefined ? [] : [[path, text] as const];
    });
  const own = read(globSync(join(dirname(server.config), '{postgresql.conf,pg_ident.conf,conf.d/*.conf}')));
  const named = own.flatMap(([, text]) => text.match(/(?<=^\s*ssl_\w+_file\s*=?\s*')\/[^']+/gmu) ?? []);
  return Object.fromEntries([...read(named), ...own]);
}

/** Saves the file, or creates it for the server's user alone. */
const prepareScript = `umask 022
if [ ! -e "$0" ]; then mkdir -p "\${0%/*}"; install -m 600 -o "$2" /dev/null "$0"; else mkdir -p "\${1%/*}"; cp -p "$0" "$1"; fi`;

/** A certificate or key that the node already has may belong to other programs too, so it stays. */
export function installSettings(server: LocalServer, shared: Readonly<Record<string, string>>): void {
  for (const [path, text] of Object.entries(shared)) {
    const isSetting = path.startsWith(`${dirname(server.config)}/`) && path.endsWith('.conf');
    const own = readable(server, path);
    if (own === text || (existsSync(path) && !isSetting && own !== '')) continue;
    // The server's user controls the paths in its own directory.
    if (isSetting && own === undefined) runAs(server.owner, ['mkdir', '-p', dirname(path)]);
    else runAs('root', ['sh', '-ec', prepareScript, path, savedRoot + path, server.owner]);
    replaceConfig(server, path, text);
  }
}
