/** Replaces a file as a whole: written aside, flushed and renamed, so that after a power cut there is the old one or the new one. */
import { renameSync, writeFileSync } from 'node:fs';
import { open, rename, unlink, writeFile } from 'node:fs/promises';
import { dirname } from 'node:path';

/** Fulfilled when it is on disk. @throws if it is not: then the one before still is. */
export async function replaceFile(path: string, content: string, mode: number): Promise<void> {
  const aside = `${path}.new`;
  try {
    await unlink(aside).catch(() => undefined); // what a crash left; and never through a link that another user put there
    await writeFile(aside, content, { mode, flag: 'wx', flush: true });
    await rename(aside, path);
  } catch (error) {
    await unlink(aside).catch(() => undefined); // half a file is of no use, least of all one with keys in it
    throw error;
  }
  await flushFolder(dirname(path));
}

/** For what need survive the daemon, not the machine: nothing is flushed. @throws where there is no room. */
export function replaceUnflushed(path: string, content: string, mode = 0o600): void {
  writeFileSync(`${path}.new`, content, { mode });
  renameSync(`${path}.new`, path);
}

/** Which files there are in a folder is on disk, too. */
export async function flushFolder(path: string): Promise<void> {
  const folder = await open(path, 'r');
  try {
    await folder.sync();
  } finally {
    await folder.close();
  }
}
