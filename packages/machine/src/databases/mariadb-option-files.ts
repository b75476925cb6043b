/** Finds MariaDB's option files, and the files that they refer to, and installs the primary's on a standby. */
import { existsSync, globSync, realpathSync } from 'node:fs';
import { basename, isAbsolute, join } from 'node:path';
import type { MariadbOptions } from '@systole/ra/replication/mariadb-options';
import { readConfig, replaceConfig } from '../postgresql/config-files.ts';
import { runFile, runFileSync } from '../system/run-file.ts';

/** A standby's own option files are saved here. Beside the new ones, they would be reported as a difference between the nodes. */
const savedRoot = '/var/backups/systole-mariadb';
/** The server does not start without these. */
const fileOptions = ['ssl-ca', 'ssl-cert', 'ssl-key', 'init-file', 'file-key-management-filename'];

/** The file with the option `settings`, which each node writes itself. The server reads a directory in alphabetical order. */
export const settingsFileName = 'zz-systole-settings.cnf';

export interface Installation {
  readonly user: string;
  /** The only option file, if the resource names one. */
  readonly config: string | undefined;
}

/** The server reads nothing else, and the user may have chosen the path. */
const isReadable = ({ user }: Installation, path: string): boolean =>
  runFileSync('runuser', ['-u', user, '--', 'test', '-f', path, '-a', '-r', path]).status === 0;

function optionFiles(installation: Installation): ReadonlyMap<string, string> {
  const { user, config } = installation;
  const files = new Map<string, string>();
  const visit = (path: string): void => {
    if (!isReadable(installation, path) || files.has(realpathSync(path))) return;
    const text = readConfig({ owner: user }, path);
    files.set(realpathSync(path), text);
    for (const [, isDirectory, target = ''] of text.matchAll(/^\s*!include(dir)?\s+(.*\S)/gmu))
      for (const name of isDirectory ? globSync('*.cnf', { cwd: target }) : ['']) visit(join(target, name));
  };
  for (const path of config === undefined ? ['/etc/my.cnf', '/etc/mysql/my.cnf'] : [config]) visit(path);
  return files;
}

/** The text of each file, by path. */
export function sharedFiles(installation: Installation, options: MariadbOptions): Readonly<Record<string, string>> {
  const referenced = fileOptions
    .map((name) => options.get(name) ?? '')
    .filter((path) => isAbsolute(path) && isReadable(installation, path))
    .map((path) => [path, readConfig({ owner: installation.user }, path)] as const);
  const own = [...optionFiles(installation)].filter(([path]) => basename(path) !== settingsFileName);
  return Object.fromEntries([...referenced, ...own]);
}

/** Saves the file, or creates it with its permissions. An empty copy stands for a file that did not exist. */
const prepareScript = `umask 022; mkdir -p "\${0%/*}" "\${1%/*}"
if [ -e "$0" ]; then cp -p "$0" "$1"; else : >"$1"; install -m "$2" -g "$(id -g "$3")" /dev/null "$0"; fi`;

/** Replaces the option files. A certificate or key that the node already has may belong to other programs too, so it stays. */
export async function installFiles({ user }: Installation, shared: Readonly<Record<string, string>>): Promise<void> {
  const root = { owner: 'root' };
  for (const [path, text] of Object.entries(shared)) {
    const isOptionFile = path.endsWith('.cnf');
    if (existsSync(path) && (!isOptionFile || readConfig(root, path) === text)) continue;
    // Every client reads the option files.
    const isPublic = isOptionFile && !/^[^#\n]*(?:password|secret|filekey)/imu.test(text);
    await runFile('sh', [
      '-ec',
      prepareScript,
      path,
      savedRoot + path,
      ...(isPublic ? ['644', 'root'] : ['640', user]),
    ]);
    replaceConfig(root, path, text);
  }
}

export async function restoreFiles(installation: Installation): Promise<void> {
  for (const path of optionFiles(installation).keys())
    if (existsSync(savedRoot + path))
      await runFile('sh', [
        '-ec',
        'if [ -s "$1" ]; then mv -f "$1" "$0"; else rm "$0" "$1"; fi',
        path,
        savedRoot + path,
      ]);
}
