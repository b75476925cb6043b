/** Saves and restores the owner and mode of a file. Owners are saved by name, because ids differ between machines. */
import { chmodSync, chownSync, type Stats, statSync } from 'node:fs';
import { runFileSync } from '@systole/machine/system/run-file';
import type { Ownership } from './archive.ts';

const entries = new Map<string, readonly string[]>();

/** The fields of a user's or group's entry, by name or id. Empty if there is none. */
function entryOf(database: 'passwd' | 'group', key: string): readonly string[] {
  const known = entries.get(`${database} ${key}`);
  if (known !== undefined) return known;
  const { status, stdout } = runFileSync('getent', [database, '--', key]);
  const fields = status === 0 ? stdout.trim().split(':') : [];
  entries.set(`${database} ${key}`, fields);
  return fields;
}

/** An id that has no name is saved as a number. */
export const ownershipOf = (stats: Stats): Ownership => ({
  mode: stats.mode & (stats.isDirectory() ? 0o7777 : 0o777),
  user: entryOf('passwd', String(stats.uid))[0] ?? String(stats.uid),
  group: entryOf('group', String(stats.gid))[0] ?? String(stats.gid),
});

const idOf = (database: 'passwd' | 'group', name: string): number =>
  Number(/^\d+$/.test(name) ? name : entryOf(database, name)[2]);

/** Returns a warning if the owner cannot be set. The file is then private, so that the wrong group cannot read it. */
export function restoreOwnership(path: string, { mode, user, group }: Ownership): string | undefined {
  const stats = statSync(path);
  const wanted = mode & (stats.isDirectory() ? 0o7777 : 0o777);
  const [uid, gid] =
    user === undefined || group === undefined ? [stats.uid, stats.gid] : [idOf('passwd', user), idOf('group', group)];
  try {
    if (Number.isNaN(uid + gid)) throw new Error('there is no such user or group');
    if (uid !== stats.uid || gid !== stats.gid) chownSync(path, uid, gid);
  } catch (error) {
    chmodSync(path, wanted & 0o707);
    const fix = `chown ${user}:${group} ${path} && chmod ${wanted.toString(8)} ${path}`;
    return `warning: cannot give ${path} to ${user}:${group} (${(error as Error).message}); later, run: ${fix}`;
  }
  chmodSync(path, wanted);
  return undefined;
}
