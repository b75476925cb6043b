/** Replaces the contents of a directory, which may be a mount point, by renaming files. Nothing is deleted. */
import { existsSync, readdirSync, realpathSync, statSync } from 'node:fs';
import { dirname } from 'node:path';
import { readMounts } from '../survey/local-state.ts';
import { run } from './programs.ts';

/** Our own entries in a mount point begin with this. PostgreSQL's copies and backups skip such names. */
export const asidePrefixes = { postgresql: 'pgsql_tmp.systole-', files: '.systole-' } as const;

export interface Swap {
  readonly directory: string;
  readonly prefix: string;
  /** The restored data. */
  readonly staged: string;
  /** The replaced data. */
  readonly kept: string;
}

export async function swapOf(path: string, prefix: string, id: string): Promise<Swap> {
  const directory = existsSync(path) ? realpathSync(path) : path;
  const isMountPoint = (await readMounts()).some(({ point }) => point === directory);
  // A subvolume has a device of its own, but no entry in the table of mounts.
  const isSeparate =
    isMountPoint || (existsSync(directory) && statSync(directory).dev !== statSync(dirname(directory)).dev);
  const start = isSeparate ? `${directory}/${prefix}` : `${directory}.`;
  return { directory, prefix, staged: `${start}restoring-${id}`, kept: `${start}before-restore-${id}` };
}

/** The mount points below the directory, which cannot be moved. */
export const mountsBelow = async ({ directory }: Swap): Promise<readonly string[]> =>
  (await readMounts()).flatMap(({ point }) => (point.startsWith(`${directory}/`) ? point : []));

/** `kept` exists once all old entries have left the directory. */
const script = `directory=$0 prefix=$1 source=$2 kept=$3
mkdir -p "$directory"
if [ ! -d "$kept" ]; then
  mkdir -p -m 700 "$kept.partial"
  chown --reference="$directory" "$kept.partial"
  find "$directory" -mindepth 1 -maxdepth 1 ! -name lost+found ! -name "$prefix*" -exec mv -t "$kept.partial" {} +
  sync "$directory" "$kept.partial"
  mv "$kept.partial" "$kept"
  sync "\${kept%/*}/"
fi
find "$source" -mindepth 1 -maxdepth 1 ! -name lost+found -exec mv -t "$directory" {} +
chown --reference="$source" "$directory"
chmod --reference="$source" "$directory"
sync "$directory" "$source"`;

/** `source` is the directory in `staged` that has the new contents. */
export async function swap({ directory, prefix, staged, kept }: Swap, source: string): Promise<void> {
  if (existsSync(kept) && !existsSync(source)) return await removeTree(staged);
  // Nothing moves unless the restored data is there.
  readdirSync(source);
  await run(['sh', '-ec', script, directory, prefix, source, kept]);
  await removeTree(staged);
}

export async function removeTree(directory: string): Promise<void> {
  await run(['rm', '-rf', '--one-file-system', '--', directory]);
}

/** Replaces any earlier attempt. */
export async function newDirectory(directory: string, owner = 'root'): Promise<void> {
  await removeTree(directory);
  // The parent may belong to that user, who could put a link there.
  await run(['sh', '-ec', 'mkdir -m 700 "$0"; chown -h "$1" "$0"', directory, owner]);
}

export async function flushTree(directory: string): Promise<void> {
  await run(['sync', '--file-system', directory]);
}
