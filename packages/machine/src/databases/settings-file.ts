/** Reads and writes the file with a database's `settings`. It may have secrets, so only root and the server's user can read it. */
import { chmodSync, existsSync, mkdtempSync, realpathSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { readConfig, replaceConfig } from '../postgresql/config-files.ts';
import { mayWrite, runAs } from '../postgresql/local-server.ts';

export interface SettingsFile {
  /** The server's user. */
  readonly owner: string;
  readonly path: string;
}

export const readSettingsFile = (file: SettingsFile): string | undefined =>
  existsSync(file.path) ? readConfig(file, file.path) : undefined;

const writeScript = `rm -f "$0.new"; install -m 640 -g "$(id -g "$1")" /dev/null "$0.new"
cat >"$0.new"; sync -d "$0.new"; mv -fT "$0.new" "$0"; sync -d "\${0%/*}"`;

/** Root writes only to a directory that the server's user does not control. */
export function writeSettingsFile({ owner, path }: SettingsFile, text: string | undefined): void {
  const user = statSync(dirname(path)).uid === 0 && !mayWrite({ owner }, dirname(path)) ? 'root' : owner;
  runAs(user, text === undefined ? ['rm', '-f', path] : ['sh', '-ec', writeScript, path, owner], text);
}

export const withoutLine = (text: string, line: string): string =>
  text
    .split('\n')
    .filter((one) => one !== line)
    .join('\n');

/** Also makes `line` the last one of `config`, or removes it. A server never finds the line without the file. */
export function installIncluded(file: SettingsFile, config: string, line: string, text: string | undefined): void {
  const before = readConfig(file, config);
  const rest = withoutLine(before, line);
  const after = text === undefined ? rest : `${rest}${/(?:^|\n)$/u.test(rest) ? '' : '\n'}${line}\n`;
  // An interrupted installation is repeated only while the file differs, so the line comes first.
  if (text !== undefined && !existsSync(file.path)) writeSettingsFile(file, '');
  if (after !== before) replaceConfig(file, realpathSync(config), after);
  writeSettingsFile(file, text);
}

/** A temporary directory of the server's user, with `text` in the file at `path`. */
export function scratchFile(owner: string, text: string): Disposable & Record<'directory' | 'path', string> {
  const parent = mkdtempSync(join(tmpdir(), 'systole-settings-'));
  const directory = join(parent, 'test');
  const path = join(directory, 'test.cnf');
  chmodSync(parent, 0o711);
  runAs('root', ['install', '-d', '-m', '700', '-o', owner, directory]);
  runAs(owner, ['sh', '-ec', 'umask 077; cat >"$0"', path], text);
  const remove = (): void => {
    runAs(owner, ['find', directory, '-mindepth', '1', '-delete']);
    rmSync(parent, { recursive: true });
  };
  return { directory, path, [Symbol.dispose]: remove };
}
