/** Reads and writes durable records. `node/src/storage/record-files.ts` defines their files and the order of writes. */
import { constants } from 'node:fs';
import { access, mkdir, readdir, rename, unlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { ignoreCodes, sh, SystoleError } from '@systole/kernel';
import {
  copiesOf,
  encodeRecord,
  filesOfRecord,
  readRecord,
  type RecordRead,
  refuseLater,
  renamesOf,
  temporarySuffix,
} from '@systole/node';
import { readDisk, readFiles } from './read-disk.ts';
import { isOutOfSpace, Reserve } from './reserve.ts';
import { flushDirectory } from '@systole/linux/system/replace-file';

export type Loaded =
  | { readonly type: 'present'; readonly content: string }
  /** The record was never written. */
  | { readonly type: 'missing' }
  /** The record is truncated or corrupt. `previous` is its last older version, if that is readable. */
  | { readonly type: 'damaged'; readonly message: string; readonly previous?: string | undefined };

interface Stored {
  readonly serial: number;
  readonly isIntact: boolean;
  readonly bytes: number;
}

/** The format of the directory as a whole. Increase it when an earlier release could not interpret the contents. */
const directoryFormat = 'systole-state/1';
const formatFile = 'format';

/**
 * Named records in one directory. Saves of the same name are serialized, and a waiting save is replaced by a newer one.
 */
export class RecordStore {
  readonly #directory: string;
  readonly #complain: (text: string) => void;
  readonly #last = new Map<string, Promise<void>>();
  /** The content of the waiting save, by name. */
  readonly #waiting = new Map<string, string>();
  /** What is on disk, by name. */
  readonly #stored = new Map<string, Stored>();
  /** The records that have a reserve, whether it sufficed when it was last filled, and whether a save has postponed that. */
  readonly #reserves = new Map<string, { readonly reserve: Reserve; isSufficient: boolean; isPostponed: boolean }>();
  readonly #writing = new Set<string>();
  /** The previous run's temporary files. Later ones belong to others who write to the directory. */
  readonly #leftovers: readonly string[];
  #prepared: Promise<void> | undefined;

  private constructor(directory: string, leftovers: readonly string[], complain: (text: string) => void) {
    this.#directory = directory;
    this.#leftovers = leftovers;
    this.#complain = complain;
  }

  /**
   * Opens the directory, creating it with mode 0700 if necessary. Nothing is written before the first `save`.
   * `complain` is called for damage that has not lost any data. @throws SystoleError if the directory cannot be
   * created, read or written, or if a later release wrote it.
   */
  static async open(directory: string, complain: (text: string) => void): Promise<RecordStore> {
    try {
      await mkdir(directory, { recursive: true, mode: 0o700 });
      await access(directory, constants.W_OK);
      const format = await readDisk(join(directory, formatFile));
      if (format !== undefined) refuseLater(new TextDecoder().decode(format).trim(), directoryFormat, directory);
      const leftovers = (await readdir(directory)).filter((name) => name.endsWith(temporarySuffix));
      return new RecordStore(directory, leftovers, complain);
    } catch (error) {
      throw error instanceof SystoleError ? error : stateDirectoryError(directory, error as Error);
    }
  }

  /**
   * Resolves once this record or a newer one is on disk. @throws on ENOSPC, EIO and the like, in which case the old
   * record is intact.
   */
  save(name: string, content: string): Promise<void> {
    const last = this.#last.get(name) ?? Promise.resolve();
    const isReplacing = this.#waiting.has(name);
    this.#waiting.set(name, content);
    if (isReplacing) return last;
    const turn = last
      .catch(() => undefined)
      .then(() => {
        const newest = this.#waiting.get(name) ?? content;
        this.#waiting.delete(name);
        this.#writing.add(name);
        return this.#write(name, newest).finally(() => this.#writing.delete(name));
      });
    this.#last.set(name, turn);
    return turn;
  }

  /**
   * Sets space aside for a record, or more if it has grown. Returns whether it can now be saved on a full disk. During a
   * save, which may take long, the previous answer is returned, and the space is set aside afterwards.
   */
  async reserve(name: string): Promise<boolean> {
    const kept = this.#reserves.getOrInsertComputed(name, () => ({
      reserve: new Reserve(this.#directory, name),
      isSufficient: false,
      isPostponed: false,
    }));
    // The caller of a failed save has its error.
    const previous = (this.#last.get(name) ?? Promise.resolve()).catch(() => undefined);
    if (this.#writing.has(name) || this.#waiting.has(name)) {
      const retry = (): Promise<boolean> => {
        kept.isPostponed = false;
        return this.reserve(name);
      };
      // If the disk fails now, the next request reports it.
      if (!kept.isPostponed) previous.then(retry).catch(() => undefined);
      kept.isPostponed = true;
      return kept.isSufficient;
    }
    const turn = previous.then(async () => {
      const { bytes } = await this.#storedAs(name);
      kept.isSufficient = await kept.reserve.fill(bytes, filesOfRecord(join(this.#directory, name)));
    });
    this.#last.set(name, turn);
    await turn;
    return kept.isSufficient;
  }

  /** Resolves once all saves requested so far have succeeded or failed. */
  async idle(): Promise<void> {
    await Promise.allSettled(this.#last.values());
  }

  /** @throws SystoleError if a later release wrote the record. */
  async load(name: string): Promise<Loaded> {
    const { found, problem } = await this.read(name);
    if (found.type === 'damaged') return { ...found, message: problem ?? '' };
    if (problem !== undefined) this.#complain(problem);
    return found;
  }

  /** The command with which an operator discards a damaged record. */
  commandToDiscard(name: string): string {
    const files = filesOfRecord(join(this.#directory, name)).map((file) => sh`${file}`);
    return `rm -f ${files.join(' ')}`;
  }

  /** Like `load`, but leaves it to the caller to report damage. */
  async read(name: string): Promise<RecordRead> {
    const path = join(this.#directory, name);
    const read = readRecord(path, await readFiles(filesOfRecord(path)));
    this.#stored.set(name, storedFrom(read));
    return read;
  }

  async #storedAs(name: string): Promise<Stored> {
    return this.#stored.get(name) ?? storedFrom(await this.read(name));
  }

  async #write(name: string, text: string): Promise<void> {
    this.#prepared ??= this.#prepare();
    await this.#prepared.catch((error: unknown) => {
      this.#prepared = undefined; // retried with the next record
      throw error;
    });
    const stored = await this.#storedAs(name);
    const serial = stored.serial + 1;
    const path = join(this.#directory, name);
    const temporaries = copiesOf(path).map((copy) => copy + temporarySuffix);
    const bytes = encodeRecord({ text, serial });
    const written = await Promise.allSettled(temporaries.map((one) => write(one, bytes)));
    const reserve = this.#reserves.get(name)?.reserve;
    const failed = written.find((one) => one.status === 'rejected');
    if (failed !== undefined) {
      // A partial file would only waste space on a full disk.
      await Promise.allSettled(temporaries.map((one) => unlink(one)));
      if (!isOutOfSpace(failed.reason) || (await reserve?.write(temporaries, bytes)) !== true) throw failed.reason;
    }
    // If a rename fails, the next save must find out what is left.
    this.#stored.delete(name);
    for (const [from, to] of renamesOf(path, stored.isIntact)) {
      await reserve?.reclaim(to, bytes.length);
      await rename(from, to).catch(from === path ? ignoreCodes('ENOENT') : undefined);
    }
    await flushDirectory(this.#directory);
    this.#stored.set(name, { serial, isIntact: true, bytes: bytes.length });
  }

  /** Writes the directory's format file and removes the previous run's temporary files. */
  async #prepare(): Promise<void> {
    for (const name of this.#leftovers) await unlink(join(this.#directory, name)).catch(ignoreCodes('ENOENT'));
    const [path, format] = [join(this.#directory, formatFile), Buffer.from(`${directoryFormat}\n`)];
    // Writing it again would need a free block.
    if (!format.equals((await readDisk(path)) ?? new Uint8Array())) await write(path, format);
  }
}

const storedFrom = ({ serial, isIntact, found }: RecordRead): Stored => ({
  serial,
  isIntact,
  bytes: found.type === 'present' ? Buffer.byteLength(found.content) : 0,
});

/** The error for a caller that cannot start without durable storage. */
export const stateDirectoryError = (directory: string, error: Error): SystoleError =>
  new SystoleError(
    'failed',
    `cannot store state in ${directory}: ${error.message}. Free some space there, or repair its disk`,
    { cause: error },
  );

const write = (path: string, bytes: Uint8Array): Promise<void> => writeFile(path, bytes, { mode: 0o600, flush: true });
