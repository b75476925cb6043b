/** Reads a small file despite I/O errors. An unreadable sector is treated like any other corruption. */
import { type FileHandle, open } from 'node:fs/promises';
import { ignoreCodes } from '@systole/kernel';
import type { Files } from '@systole/node';

const blockBytes = 4096;

export const readFiles = async (paths: readonly string[]): Promise<Files> =>
  new Map(await Promise.all(paths.map(async (path) => [path, await readDisk(path)] as const)));

/** Returns undefined if the file does not exist. Unreadable blocks are filled with a byte that no record contains. */
export async function readDisk(path: string): Promise<Uint8Array | undefined> {
  const file = await open(path, 'r').catch(ignoreCodes('ENOENT'));
  if (file === undefined) return undefined;
  try {
    return await readBlocks(file, (await file.stat()).size);
  } finally {
    await file.close();
  }
}

export async function readBlocks(file: Pick<FileHandle, 'read'>, size: number): Promise<Uint8Array> {
  const bytes = new Uint8Array(size);
  const readAll = async (from: number, to: number): Promise<void> => {
    for (let at = from; at < to;) {
      const { bytesRead } = await file.read(bytes, at, to - at, at);
      if (bytesRead === 0) return;
      at += bytesRead;
    }
  };
  try {
    await readAll(0, size);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EIO') throw error;
    for (let from = 0; from < size; from += blockBytes) {
      const to = Math.min(size, from + blockBytes);
      await readAll(from, to).catch(() => bytes.fill(0xff, from, to));
    }
  }
  return bytes;
}
