/**
 * Durable records. Each is stored in two files, NAME and NAME.copy, and its previous version in NAME.previous. A save
 * writes temporary files, flushes them, renames them and flushes the directory, so after a power failure each file has
 * either the old or the new record. After a save, the record survives the loss of either file or its replacement by an
 * old copy. `node/src/storage/records.ts` defines the encoding.
 */
import { constants } from 'node:fs';
import { access, mkdir, readdir, rename, unlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { SystoleError } from '@systole/kernel';
import { decodeRecord, encodeRecord, laterRecordFormat, newestRecord, recordFormat } from '@systole/node';
import { refuseLater } from './format.ts';
import { readDisk } from './read-disk.ts';
import { flushDirectory } from '@systole/linux/system/replace-file';

export type Loaded =
  | { readonly type: 'present'; readonly content: string }
  /** The record was never written. */
  | { readonly type: 'missing' }
  /** The record is truncated or corrupt. `previous` is its last older version, if that is readable. */
  | { readonly type: 'damaged'; readonly message: string; readonly previous?: string };

/** The format of the directory as a whole. Increase it when an earlier release could not interpret the contents. */
const directoryFormat = 'systole-state/1';
const formatFile = 'format';
const aside = '.new';

/**
 * Named records in one directory. Saves of the same name are serialized, and a waiting save is replaced by a newer one.
 */
export class RecordStore {
  readonly #directory: string;
  readonly #complain: (text: string) => void;
  readonly #last = new Map<string, Promise<void>>();
  /** The content of the waiting save, by name. */
  readonly #waiting = new Map<string, string>();
  /** The serial number of the newest intact record, by name. 0 if there is none, or it has no serial number. */
  readonly #serials = new Map<string, number>();
  /** The records that have a damaged file. */
  readonly #harmed = new Set<string>();
  #prepared: Promise<void> | undefined;

  private constructor(directory: string, complain: (text: string) => void) {
    this.#directory = directory;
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
    } catch (error) {
      throw error instanceof SystoleError ? error : stateDirectoryError(directory, error as Error);
    }
    return new RecordStore(directory, complain);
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
        return this.#write(name, newest);
      });
    this.#last.set(name, turn);
    return turn;
  }

  /** Resolves once all saves requested so far have succeeded or failed. */
  async idle(): Promise<void> {
    await Promise.allSettled(this.#last.values());
  }

  /** @throws SystoleError if a later release wrote the record. */
  async load(name: string): Promise<Loaded> {
    const paths = this.#paths(name);
    const [path] = paths;
    const files = await Promise.all(paths.map(readDisk));
    for (const bytes of files) if (bytes !== undefined) refuseLater(laterRecordFormat(bytes), recordFormat, path);
    const { content: newest, isDamaged } = newestRecord(files);
    this.#serials.set(name, newest?.serial ?? 0);
    if (isDamaged) this.#harmed.add(name);
    if (newest !== undefined) {
      if (isDamaged && !(await this.#wasInterrupted(name, newest.serial)))
        this.#complain(`${path} or its copy is damaged, missing or old; using the newer one. Check the disk`);
      return { type: 'present', content: newest.text };
    }
    const before = await readDisk(`${path}${previous}`);
    const previousRecord = before === undefined ? undefined : decodeRecord(before);
    if (!isDamaged && before === undefined) return { type: 'missing' };
    return {
      type: 'damaged',
      message: `${path} and its copy are ${isDamaged ? 'damaged: their contents differ from what was written' : 'missing'}`,
      ...(previousRecord === undefined ? {} : { previous: previousRecord.text }),
    };
  }

  /**
   * Whether the daemon was killed between the two renames of a save. The copy's temporary file then still exists, and
   * the disk is not at fault.
   */
  async #wasInterrupted(name: string, serial: number): Promise<boolean> {
    const bytes = await readDisk(`${this.#paths(name)[1]}${aside}`);
    return bytes !== undefined && (decodeRecord(bytes)?.serial ?? 0) >= serial;
  }

  async #write(name: string, text: string): Promise<void> {
    this.#prepared ??= this.#prepare();
    await this.#prepared.catch((error: unknown) => {
      this.#prepared = undefined; // retried with the next record
      throw error;
    });
    if (!this.#serials.has(name)) await this.load(name);
    const serial = (this.#serials.get(name) ?? 0) + 1;
    const paths = this.#paths(name);
    const [path] = paths;
    const bytes = encodeRecord({ text, serial });
    const written = await Promise.allSettled(paths.map((one) => write(`${one}${aside}`, bytes)));
    const failed = written.find((one) => one.status === 'rejected');
    if (failed !== undefined) {
      // A partial file would only waste space on a full disk.
      await Promise.allSettled(paths.map((one) => unlink(`${one}${aside}`)));
      throw failed.reason;
    }
    // The copy covers the moment in which the first file is renamed away. A damaged file must not replace a good
    // previous version.
    if (!this.#harmed.delete(name)) await rename(path, `${path}${previous}`).catch(unlessMissing);
    for (const one of paths) await rename(`${one}${aside}`, one);
    await flushDirectory(this.#directory);
    this.#serials.set(name, serial);
  }

  /** Writes the directory's format file and removes the previous run's temporary files. */
  async #prepare(): Promise<void> {
    for (const name of await readdir(this.#directory))
      if (name.endsWith(aside)) await unlink(join(this.#directory, name)).catch(unlessMissing);
    await write(join(this.#directory, formatFile), Buffer.from(`${directoryFormat}\n`));
  }

  #paths(name: string): readonly [string, string] {
    return [join(this.#directory, name), join(this.#directory, `${name}.copy`)];
  }
}

/** The error for a caller that cannot start without durable storage. */
export const stateDirectoryError = (directory: string, error: Error): SystoleError =>
  new SystoleError(
    'failed',
    `cannot store state in ${directory}: ${error.message}. Free some space there, or repair its disk`,
    { cause: error },
  );

const previous = '.previous';

const write = (path: string, bytes: Uint8Array): Promise<void> => writeFile(path, bytes, { mode: 0o600, flush: true });

function unlessMissing(error: unknown): void {
  if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
}
