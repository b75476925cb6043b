/**
 * Opens the sandbox of `systole-arbiter.service` for the state directory and key files that its configuration names.
 * The unit runs this as root before each start.
 */
import { existsSync, lchownSync, mkdirSync, readdirSync, readFileSync, realpathSync, rmSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { replaceFile } from '@systole/linux/system/replace-file';
import { localUser } from '@systole/linux/system/accounts';
import { runFileSync } from '@systole/machine/system/run-file';
import { type ArbiterSettings, defaultArbiterState } from '../../configuration/arbiter-file.ts';

const user = 'systole-arbiter';
/** Sorts before an administrator's drop-ins, so that those take precedence. */
const dropInFile = '/run/systemd/system/systole-arbiter.service.d/00-paths.conf';
/** The unit's `InaccessiblePaths=`. Nothing can be mounted below one of them. */
export const inaccessiblePaths = [
  '/etc/shadow',
  '/etc/shadow-',
  '/etc/gshadow',
  '/etc/ssh',
  '/etc/ssl/private',
  '/var/lib/systole',
];
/** What an arbiter's state directory contains. */
const stateFile = /^(?:lost\+found|(?:format|tickets|(?:check-)?grant-[\da-f]+)(?:\..+)?)$/;

export async function prepareSandbox({ state, clusters, sites }: ArbiterSettings): Promise<void> {
  const keys = [...clusters, ...(sites === undefined ? [] : [sites])].map(({ key }) => key);
  const isShared = state !== defaultArbiterState && !claimDirectory(state);
  const text = dropIn(state, keys.map(hiddenTarget), isShared);
  if (text === (existsSync(dropInFile) ? readFileSync(dropInFile, 'utf8') : undefined)) return;
  mkdirSync(dirname(dropInFile), { recursive: true });
  if (text === undefined) rmSync(dropInFile);
  else await replaceFile(dropInFile, text, 0o644);
  const { status, stderr, error } = runFileSync('systemctl', ['daemon-reload']);
  if (status !== 0) throw new Error(`systemctl daemon-reload failed: ${error?.message ?? stderr.trim()}`);
}

const isWithin = (path: string, directory: string): boolean => `${path}/`.startsWith(`${directory}/`);

/** A key file in the configuration directory is visible, unless it is a link to somewhere else. */
const hiddenTarget = (key: string): string => (isWithin(key, '/etc/systole') ? realpathSync(key) : key);

/** Gives the directory to the arbiter's user. Returns false if it has other files, which that user must not control. */
function claimDirectory(path: string): boolean {
  mkdirSync(path, { recursive: true, mode: 0o700 });
  if (statSync(path).uid !== 0) return true;
  const names = readdirSync(path);
  if (!names.every((name) => stateFile.test(name))) return false;
  const owner = localUser(user);
  if (owner === undefined) throw new Error(`the user ${user} does not exist; reinstall the package to create it`);
  for (const name of [...names, '.']) lchownSync(join(realpathSync(path), name), owner.id, owner.gid);
  return true;
}

/** Returns undefined if the unit needs no change. */
export function dropIn(state: string, keys: readonly string[], isShared: boolean): string | undefined {
  const writable = state === defaultArbiterState ? [] : [state];
  const readable = keys.filter((key) => !isWithin(key, '/etc/systole'));
  const paths = [...writable, ...readable];
  if (paths.length === 0) return undefined;
  const quoted = (path: string): string => JSON.stringify(path).replaceAll('%', '%%');
  const opened = inaccessiblePaths.filter((hidden) => paths.some((path) => isWithin(path, hidden)));
  return [
    '# Generated from arbiter.yaml at each start.',
    '[Service]',
    // An empty file system hides a directory just as well, and allows mounts below it.
    'ProtectHome=tmpfs',
    'InaccessiblePaths=',
    ...inaccessiblePaths
      .filter((path) => path !== state)
      .map((path) => (opened.includes(path) ? `TemporaryFileSystem=${path}:ro` : `InaccessiblePaths=-${path}`)),
    ...writable.map((path) => `BindPaths=${quoted(path)}`),
    ...readable.map((path) => `BindReadOnlyPaths=${quoted(path)}`),
    // Without this, access(2) ignores the capability to search parent directories that belong to root.
    'SecureBits=no-setuid-fixup',
    ...(isShared ? ['# The state directory has other files of root.', 'User=root', 'Group=root'] : []),
    '',
  ].join('\n');
}
