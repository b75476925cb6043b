/**
 * Spare files in which a record is saved while its disk is full, because a database's failover needs configuration changes.
 *
 * A spare is overwritten in place and renamed, and the file that it displaces becomes a spare again. No block is freed, so
 * the program that has filled the disk cannot take any. A record's header has its length, so the rest of a spare is ignored.
 */
import { randomBytes, randomUUID } from 'node:crypto';
import { link, readdir, rename, stat, unlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { ignoreCodes } from '@systole/kernel';

/** One for each of a record's three files, and for the two temporary files of a save. */
const sparesWanted = 5;
/** The growth that a spare must still allow: many times what a failover adds to the CIB and its history. */
const growthBytes = 64 * 1024;

export const isOutOfSpace = (error: unknown): boolean =>
  ['ENOSPC', 'EDQUOT'].includes((error as NodeJS.ErrnoException).code ?? '');

interface Spare {
  readonly path: string;
  readonly bytes: number;
}

/** The reserve of one record. Its methods must not run concurrently. */
export class Reserve {
  readonly #directory: string;
  readonly #prefix: string;

  constructor(directory: string, record: string) {
    this.#directory = directory;
    this.#prefix = `reserve-${record}-`;
  }

  /**
   * Adds the missing spares for a record of this size, as far as the disk has room. `files` are the record's own, which
   * may have been spares. Returns whether the record can be saved any number of times without free space.
   */
  async fill(recordBytes: number, files: readonly string[]): Promise<boolean> {
    const neededBytes = recordBytes + growthBytes;
    const [usable, outgrown] = await this.#spares(neededBytes);
    let count = usable.length;
    for (; count < sparesWanted && (await this.#add(Math.ceil(1.25 * recordBytes) + 2 * growthBytes)); count += 1);
    if (count === sparesWanted) for (const { path } of [...outgrown, ...usable.slice(sparesWanted)]) await unlink(path);
    const inUse = (await Promise.all(files.map(sizeOf))).filter((bytes) => bytes >= neededBytes);
    return count + inUse.length >= sparesWanted;
  }

  /** Writes each of `paths` without allocating space. Returns false if there are too few spares. */
  async write(paths: readonly string[], content: Uint8Array): Promise<boolean> {
    const [usable] = await this.#spares(content.length);
    if (usable.length < paths.length) return false;
    for (const [index, path] of paths.entries()) {
      const spare = usable[index]?.path ?? '';
      await writeFile(spare, content, { flag: 'r+', flush: true });
      await rename(spare, path);
    }
    return true;
  }

  /** Keeps a file that is about to be replaced, if it has been a spare. */
  async reclaim(path: string, recordBytes: number): Promise<void> {
    if ((await sizeOf(path)) >= recordBytes + growthBytes)
      await link(path, this.#newPath()).catch(ignoreCodes('ENOSPC', 'EDQUOT'));
  }

  #newPath(): string {
    return join(this.#directory, this.#prefix + randomUUID());
  }

  /** The spares that have at least this size, largest first, and the others. */
  async #spares(bytes: number): Promise<readonly [readonly Spare[], readonly Spare[]]> {
    const spares: Spare[] = [];
    for (const name of await readdir(this.#directory)) {
      if (!name.startsWith(this.#prefix)) continue;
      const path = join(this.#directory, name);
      const { size, nlink } = await stat(path);
      // After an interrupted save, a reclaimed file may still be one of the record's, which must not be overwritten.
      if (nlink > 1) await unlink(path);
      else spares.push({ path, bytes: size });
    }
    spares.sort((a, b) => b.bytes - a.bytes);
    return [spares.filter((one) => one.bytes >= bytes), spares.filter((one) => one.bytes < bytes)];
  }

  /** Returns false if the disk has no room. The content is random, because a file system may compress it. */
  async #add(bytes: number): Promise<boolean> {
    const path = this.#newPath();
    try {
      await writeFile(path, randomBytes(bytes), { mode: 0o600 });
      return true;
    } catch (error) {
      await unlink(path).catch(ignoreCodes('ENOENT'));
      if (isOutOfSpace(error)) return false;
      throw error;
    }
  }
}

const sizeOf = async (path: string): Promise<number> => (await stat(path).catch(ignoreCodes('ENOENT')))?.size ?? 0;
