/** Small files in a backup location. Paths are relative to it. */
import { mkdir, readdir, readFile, realpath, rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { ignoreCodes, SystoleError } from '@systole/kernel';
import { replaceFile } from '@systole/linux/system/replace-file';
import { bootMountsAbove, readMounts } from '../survey/local-state.ts';
import { nearestExisting } from './programs.ts';

export interface Store {
  /** The names of the files in a directory. */
  list(directory: string): Promise<readonly string[]>;
  read(path: string): Promise<string | undefined>;
  /** It is atomic and durable. */
  write(path: string, text: string): Promise<void>;
  remove(path: string): Promise<void>;
  removeTree(directory: string): Promise<void>;
}

/** @throws SystoleError if one of them is not mounted. */
export async function needMounts(points: readonly string[]): Promise<void> {
  const mounted = new Set((await readMounts()).map(({ point }) => point));
  for (const point of points)
    if (!mounted.has(await realpath(point).catch(() => point)))
      throw new SystoleError('failed', `${point} is not mounted`);
}

/** Without its mount, a backup would fill the node's own disk, and be lost with it. */
async function needOwnMount(directory: string): Promise<void> {
  // Entering the directory triggers an automount.
  const existing = await realpath(nearestExisting(`${directory}/.`));
  await needMounts(await bootMountsAbove(existing));
  const isBelow = ({ point }: { readonly point: string }): boolean =>
    point !== '/' && `${existing}/`.startsWith(`${point}/`);
  if (!(await readMounts()).some(isBelow))
    throw new SystoleError(
      'failed',
      `${directory} is on the root file system; mount shared storage there on every node`,
    );
}

export async function directoryStore(root: string): Promise<Store> {
  await needOwnMount(root);
  return {
    list: async (directory) => (await readdir(join(root, directory)).catch(ignoreCodes('ENOENT'))) ?? [],
    read: (path) => readFile(join(root, path), 'utf8').catch(ignoreCodes('ENOENT')),
    write: async (path, text) => {
      await mkdir(dirname(join(root, path)), { recursive: true, mode: 0o755 });
      await replaceFile(join(root, path), text, 0o600);
    },
    remove: (path) => rm(join(root, path), { force: true }),
    removeTree: (directory) => rm(join(root, directory), { recursive: true, force: true }),
  };
}
