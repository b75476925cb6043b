/** Reads and replaces PostgreSQL's configuration files. Its system user controls their paths, so root is used only where necessary. */
import { realpathSync, statSync } from 'node:fs';
import { dirname } from 'node:path';
import { SystoleError } from '@systole/kernel';
import { type LocalServer, mayWrite, outputAs, runAs } from './local-server.ts';

type Owned = Pick<LocalServer, 'owner'>;

export const readConfig = ({ owner }: Owned, path: string): string => outputAs(owner, ['cat', '--', path]);

const needsRoot = (server: Owned, path: string): boolean =>
  statSync(dirname(path)).uid === 0 && !mayWrite(server, dirname(path));

/** The copy gives the new file the owner and mode of the old one. A failover test often cuts the power right after the setup. */
const replace = `set -e
umask 022
rm -f "$1.new"
[ ! -e "$1" ] || { cp -p "$1" "$1.new"; chmod u+w "$1.new"; }
cat >"$1.new"
[ ! -e "$1" ] || chmod --reference="$1" "$1.new"
sync -d "$1.new"
mv -fT "$1.new" "$1"
sync -d "\${1%/*}"`;

/** Replaces or creates a file atomically. A symbolic link at `path` is replaced, not followed. */
export function replaceConfig(server: Owned, path: string, text: string): void {
  runAs(needsRoot(server, path) ? 'root' : server.owner, ['sh', '-c', replace, 'sh', path], text);
}

function isHba(text: string): boolean {
  const rules = text
    .replaceAll(/\\\r?\n/g, '')
    .split('\n')
    .filter((line) => !/^\s*(?:#|$)/.test(line));
  return rules.length > 0 && rules.every((line) => /^\s*(?:local|host\w*|include\w*)\s/.test(line));
}

/** `hba_file` can name any file, so root replaces it only if it consists of authentication rules. */
export function replaceHba(server: Owned, path: string, text: string): void {
  const target = realpathSync(path);
  if (needsRoot(server, target) && !isHba(readConfig(server, target)))
    throw new SystoleError('refused', `${target} is not a valid pg_hba.conf; check the setting hba_file`);
  replaceConfig(server, target, text);
}
