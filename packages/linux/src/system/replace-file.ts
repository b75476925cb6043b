/**
 * Replaces a file atomically by writing a temporary file, flushing it and renaming it. After a power failure, either
 * the old or the new content is present.
 */
import { renameSync, writeFileSync } from 'node:fs';
import { open, rename, stat, unlink, writeFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import process from 'node:process';

/** The temporary file has this ending. A crash can leave it behind. */
export const temporaryEnding = '.new';

/**
 * Resolves once the new content is on disk. Without `mode`, the file must exist, and keeps its mode.
 *
 * @throws on failure, in which case the old content is still on disk.
 */
export async function replaceFile(path: string, content: string | Uint8Array, mode?: number): Promise<void> {
  mode ??= (await stat(path)).mode & 0o777;
  // Another process may be replacing the same file, and an operator may have a file named `PATH.new`.
  const aside = `${path}.${process.pid}${temporaryEnding}`;
  try {
    await unlink(aside).catch(() => undefined); // remove leftovers of a crash, and never write through another user's symbolic link
    await writeFile(aside, content, { mode, flag: 'wx', flush: true });
    await rename(aside, path);
  } catch (error) {
    await unlink(aside).catch(() => undefined); // do not leave a partial file, which may contain keys
    throw error;
  }
  await flushDirectory(dirname(path));
}

/** Replaces a file without flushing, for state that need not survive a reboot. @throws if the file system is full. */
export function replaceUnflushed(path: string, content: string, mode = 0o600): void {
  writeFileSync(path + temporaryEnding, content, { mode });
  renameSync(path + temporaryEnding, path);
}

/** Flushes a directory's entries to disk. */
export async function flushDirectory(path: string): Promise<void> {
  const directory = await open(path, 'r');
  try {
    await directory.sync();
  } finally {
    await directory.close();
  }
}
