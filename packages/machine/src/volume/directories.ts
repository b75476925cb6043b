/** Replaces a service's directories with empty mount points, and back. Nothing here deletes a directory that has any entry. */
import {
  chmodSync,
  chownSync,
  closeSync,
  existsSync,
  fsyncSync,
  mkdirSync,
  openSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmdirSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { dirname } from 'node:path';
import type { Ownership } from '@systole/api';
import type { DataDirectories, GuardedUnits } from '@systole/procedures/task';
import { parentsOf } from '../system/parents.ts';
import { attempt, ifPresent, run } from './programs.ts';
import { isEmpty, isPrepared } from './survey.ts';

export function syncDirectory(path: string): void {
  const descriptor = openSync(path, 'r');
  fsyncSync(descriptor);
  closeSync(descriptor);
}

/** Not every file system has the immutable attribute. Without it, the mode and the unit's assertion remain. */
const setImmutable = (path: string, isOn: boolean): void => void attempt('chattr', isOn ? '+i' : '-i', path);

export function removeEmpty(path: string): void {
  setImmutable(path, false);
  rmdirSync(path);
}

/** Renames each directory, and leaves an empty one in its place, in which not even root can create a file. */
export function setAside(data: DataDirectories, parents: readonly Ownership[]): void {
  for (const path of data.directories) {
    const original = path + data.suffix;
    for (const missing of parentsOf(path).filter((one) => !existsSync(one))) {
      const { mode = 0o755, uid = 0, gid = 0 } = parents.find((one) => one.path === missing) ?? {};
      mkdirSync(missing, { mode });
      chownSync(missing, uid, gid);
      chmodSync(missing, mode);
    }
    if (existsSync(path) && !isPrepared(path)) {
      // After a power cut at this point, the boot may have created the directory again.
      if (existsSync(original)) removeEmpty(path);
      else renameSync(path, original);
    }
    if (!existsSync(path)) mkdirSync(path, { mode: 0 });
    setImmutable(path, true);
    run('sync', '--file-system', path);
  }
  guardUnits(data);
}

/** Removes the mount points, and renames the originals back. A directory that has been exported from the volume stays. */
export function putBack(data: DataDirectories): void {
  for (const path of data.directories) {
    const original = path + data.suffix;
    // After a power cut during `setAside`, the boot may have created an ordinary empty directory.
    if (isPrepared(path) || (isEmpty(path) && existsSync(original))) removeEmpty(path);
    if (!existsSync(path) && existsSync(original)) renameSync(original, path);
    if (existsSync(dirname(path))) syncDirectory(dirname(path));
  }
  guardUnits({ ...data, units: [] });
}

const unitDirectory = '/etc/systemd/system';
const dropInName = 'systole-volume.conf';

/** Makes exactly these units refuse to start without the volume. Returns whether any drop-in has changed. */
export function updateDropIns({ name, units, directories }: GuardedUnits, root = unitDirectory): boolean {
  const header = `# Written by Systole. The data of ${name} is on a replicated volume.\n`;
  const assertions = directories.map((path) => `AssertPathIsMountPoint=${path.replaceAll('%', '%%')}\n`);
  const wanted = units.map((unit) => `${root}/${unit}.d/${dropInName}`);
  const obsolete = (ifPresent(() => readdirSync(root)) ?? [])
    .map((entry) => `${root}/${entry}/${dropInName}`)
    .filter((file) => !wanted.includes(file) && ifPresent(() => readFileSync(file, 'utf8').startsWith(header)));
  for (const file of wanted) {
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, `${header}[Unit]\n${assertions.join('')}`, { mode: 0o644 });
  }
  for (const file of obsolete) {
    rmSync(file);
    if (isEmpty(dirname(file))) rmdirSync(dirname(file));
  }
  return wanted.length + obsolete.length > 0;
}

export function guardUnits(guarded: GuardedUnits): void {
  if (!updateDropIns(guarded)) return;
  run('sync', '--file-system', unitDirectory);
  run('systemctl', 'daemon-reload');
}
