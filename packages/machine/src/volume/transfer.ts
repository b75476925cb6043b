/** Copies a service's directories to and from a volume's disk, while DRBD does not use that disk. */
import { existsSync, lstatSync, mkdirSync, renameSync, rmdirSync, rmSync } from 'node:fs';
import { dirname } from 'node:path';
import { volumeRoot } from '@systole/cib';
import type { DataDirectories } from '@systole/procedures/task';
import type { Agent } from './agent.ts';
import { differenceOf } from './compare.ts';
import { removeEmpty, syncDirectory } from './directories.ts';
import { run } from './programs.ts';
import { contentsOf, freeBytes, isEmpty } from './survey.ts';
import { mounts, openFiles, writersOf } from './usage.ts';

/** Tasks run one at a time. */
const exportRoot = '/run/systole-volume-export';
const mib = 1024 * 1024;
/** An export must not fill the file system that has the node's logs and the cluster's state. */
const reserveBytes = 64 * mib;

function whileMounted(disk: string, root: string, work: () => void): void {
  if (mounts().some(({ point }) => point === root)) run('umount', root);
  mkdirSync(root, { recursive: true, mode: 0o700 });
  run('mount', '-t', 'ext4', disk, root);
  try {
    work();
  } finally {
    run('umount', root);
    rmdirSync(root);
  }
}

/** Naming the attributes makes `cp` fail if it cannot preserve them. The mode includes the ACLs. */
export const copyTree = (from: string, to: string): void =>
  void run('cp', '--archive', '--preserve=mode,ownership,timestamps,links,xattr', '--no-target-directory', from, to);

function verify(from: string, to: string): void {
  const difference = differenceOf(from, to);
  if (difference !== undefined) throw new Error(`the verification of the copy has failed: ${difference}`);
}

/** The service has not used the volume yet, so a repeated run starts again. */
export function importData(
  { name, directories, suffix }: DataDirectories,
  agent: Agent,
  root = volumeRoot(name),
): void {
  const files = openFiles();
  for (const path of directories) {
    const writers = writersOf(path + suffix, files);
    if (writers.length > 0) throw new Error(`${writers.join(', ')} is still writing to ${path}; stop it first`);
  }
  agent('format');
  for (const path of directories) {
    rmSync(root + path, { recursive: true, force: true });
    mkdirSync(root + path, { recursive: true });
    if (existsSync(path + suffix)) copyTree(path + suffix, root + path);
  }
  run('sync', '--file-system', root);
  // After it has been mounted again, the comparison reads from the disk instead of the page cache.
  agent('stop');
  agent('format');
  for (const path of directories) if (existsSync(path + suffix)) verify(path + suffix, root + path);
  agent('stop');
}

/** Puts the volume's data in place of the mount points. If the original still has the same contents, `putBack` restores that instead. */
export function exportData(
  input: DataDirectories & { readonly isOptional: boolean },
  agent: Agent,
  root = exportRoot,
): void {
  const { directories, suffix, isOptional } = input;
  agent('stop');
  whileMounted(agent('locate').trim(), root, () => {
    for (const path of directories) {
      const [newest, original, partial] = [root + path, path + suffix, `${path}${suffix}.partial`];
      const isRestored = existsSync(path) && !isEmpty(path);
      if (isRestored && differenceOf(newest, path) === undefined) continue;
      if (isRestored) throw new Error(`${path} contains other data than the volume; move it elsewhere`);
      if (existsSync(original) ? differenceOf(newest, original) === undefined : isUnused(newest)) continue;
      rmSync(partial, { recursive: true, force: true });
      const lacking = contentsOf(newest).bytes + reserveBytes - freeBytes(dirname(path));
      if (lacking > 0 && isOptional) continue;
      if (lacking > 0)
        throw new Error(
          `the service has changed its data, and ${dirname(path)} needs ${Math.ceil(lacking / mib)} MiB more free space for it`,
        );
      copyTree(newest, partial);
      run('sync', '--file-system', partial);
      verify(newest, partial);
      if (existsSync(path)) removeEmpty(path);
      renameSync(partial, path);
      syncDirectory(dirname(path));
    }
  });
}

/** As `importData` creates a directory that did not exist. */
const isUnused = (path: string): boolean => isEmpty(path) && lstatSync(path).uid === 0;
