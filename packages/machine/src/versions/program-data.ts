/** Recognizes the files that programs write. No version may contain, replace or revert them. */
import { lstat, readdir, readFile, readlink, stat } from 'node:fs/promises';
import { basename } from 'node:path';
import { isOpenForWriting } from '@systole/linux/system/open-files';
import { type FileTree, isCovered } from '@systole/services/versions/file-tree';
import { allProcesses, ifPresent } from '../survey/local-state.ts';

/** A process in a container sees another path, so files are compared by their inodes. */
export async function openForWriting({ entries }: FileTree, paths: readonly string[]): Promise<readonly string[]> {
  const byName = Map.groupBy(
    paths.filter((path) => entries[path]?.type === 'file'),
    (path) => basename(path),
  );
  const found = new Set<string>();
  for (const pid of byName.size === 0 ? [] : await allProcesses())
    for (const descriptor of (await ifPresent(readdir(`/proc/${pid}/fd`))) ?? []) {
      const link = `/proc/${pid}/fd/${descriptor}`;
      const candidates = byName.get(basename((await ifPresent(readlink(link))) ?? ''));
      if (candidates === undefined) continue;
      if (!isOpenForWriting((await ifPresent(readFile(`/proc/${pid}/fdinfo/${descriptor}`, 'latin1'))) ?? '')) continue;
      const open = await ifPresent(stat(link));
      for (const path of candidates) {
        const own = await ifPresent(lstat(path));
        if (own !== undefined && own.dev === open?.dev && own.ino === open.ino) found.add(path);
      }
    }
  return [...found].toSorted();
}

const sqliteHeader = Buffer.from('SQLite format 3').toString('base64');

/** Elsewhere, a program may keep data among its configuration. */
const isConfiguration = (path: string): boolean => /^(?:\/usr\/local)?\/etc\//u.test(path);

/** Programs often open a database only briefly. In /etc, such a name usually belongs to a lookup table, like Postfix's. */
export function looksLikeDatabase({ entries }: FileTree, path: string): boolean {
  const { type, content = '' } = entries[path] ?? {};
  const isNamedSo = /\.(?:db3?|sqlite3?|rdb|aof)(?:-wal|-shm|-journal)?$/u.test(path);
  return type === 'file' && ((isNamedSo && !isConfiguration(path)) || content.startsWith(sqliteHeader));
}

/** certbot writes these files, and the job that renews a certificate publishes all of them. */
export const certbotDirectory = '/etc/letsencrypt';

/** A key and its certificate. certbot points its links at the newest ones again when it next runs. */
export const isIssuedFile = (path: string): boolean => path.includes('/letsencrypt/archive/');

/** The changed paths that a service with data may have written itself, because the command does not name them. A listed directory names none. */
export function possiblyWritten(
  disk: FileTree,
  changed: readonly string[],
  read: readonly string[],
): readonly string[] {
  const isWhole = (path: string): boolean => disk.roots.includes(path) && disk.entries[path]?.type === 'directory';
  const named = [...read.filter((path) => !isWhole(path)), certbotDirectory];
  return changed.filter((path) => !isCovered(path, named));
}

export const programDataAmong = async (disk: FileTree, paths: readonly string[]): Promise<readonly string[]> => [
  ...new Set([...(await openForWriting(disk, paths)), ...paths.filter((path) => looksLikeDatabase(disk, path))]),
];
