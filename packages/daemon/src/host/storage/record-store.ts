/**
 * What must survive, on disk: each record in two files, NAME and NAME.copy, and the one before it in NAME.previous. A record
 * is written aside, flushed, renamed over the old one, and the folder flushed: after a power cut each file holds the old
 * record or the new one, never half of one. After a save either file may be lost, or replaced by an old
 * copy, and the record is still there. `node/src/storage/records.ts` says what stands in a file.
 */
import { constants } from 'node:fs';
import { access, mkdir, readdir, rename, unlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { SystoleError } from '@systole/kernel';
import { decodeRecord, encodeRecord, laterRecordFormat, newestRecord, recordFormat } from '@systole/node';
import { refuseLater } from './format.ts';
import { readDisk } from './read-disk.ts';
import { flushFolder } from '@systole/linux/system/replace-file';

export type Loaded =
  | { readonly type: 'present'; readonly content: string }
  /** Never written. */
  | { readonly type: 'missing' }
  /** Written, and not what was written: half a record, or a flipped bit. `previous`: the record before it. */
  | { readonly type: 'damaged'; readonly message: string; readonly previous?: string };

/** Of the folder as a whole: raised when an earlier release could not make sense of what is in it. */
const folderFormat = 'systole-state/1';
const formatFile = 'format';
const aside = '.new';

/** Records by name in one folder. Saves of one name happen one after the other, and one that has to wait is replaced by a newer one. */
export class RecordStore {
  readonly #folder: string;
  readonly #complain: (text: string) => void;
  readonly #last = new Map<string, Promise<void>>();
  /** The content of the save that waits for its turn, by name. */
  readonly #waiting = new Map<string, string>();
  /** Of the newest whole record by name; 0: there is none, or it was not counted. */
  readonly #serials = new Map<string, number>();
  /** Records of which one file is not what was written. */
  readonly #harmed = new Set<string>();
  #prepared: Promise<void> | undefined;

  private constructor(folder: string, complain: (text: string) => void) {
    this.#folder = folder;
    this.#complain = complain;
  }

  /**
   * Makes the folder if need be, readable for its owner only, and writes nothing there before the first `save`. `complain`
   * hears of damage that cost nothing yet.
   * @throws SystoleError if it cannot be made, read or written, or a later release has written it.
   */
  static async open(folder: string, complain: (text: string) => void): Promise<RecordStore> {
    try {
      await mkdir(folder, { recursive: true, mode: 0o700 });
      await access(folder, constants.W_OK);
      const format = await readDisk(join(folder, formatFile));
      if (format !== undefined) refuseLater(new TextDecoder().decode(format).trim(), folderFormat, folder);
    } catch (error) {
      throw error instanceof SystoleError ? error : notKept(folder, error as Error);
    }
    return new RecordStore(folder, complain);
  }

  /** Fulfilled when this record, or a newer one, is on disk. @throws if it is not: ENOSPC, EIO, …; then the old record still stands. */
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

  /** Fulfilled when the saves that were asked for so far have succeeded or failed. */
  async idle(): Promise<void> {
    await Promise.allSettled(this.#last.values());
  }

  /** @throws SystoleError if a later release has written it. */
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
        this.#complain(`${path} or its copy is damaged, missing or old; the newer is used: look after the disk`);
      return { type: 'present', content: newest.text };
    }
    const before = await readDisk(`${path}${previous}`);
    const previousRecord = before === undefined ? undefined : decodeRecord(before);
    if (!isDamaged && before === undefined) return { type: 'missing' };
    return {
      type: 'damaged',
      message: `${path} and its copy are ${isDamaged ? 'damaged: what is there is not what was written' : 'gone'}`,
      ...(previousRecord === undefined ? {} : { previous: previousRecord.text }),
    };
  }

  /** The daemon was killed between the renames of a save: the copy's replacement is still there, and the disk is not at fault. */
  async #wasInterrupted(name: string, serial: number): Promise<boolean> {
    const bytes = await readDisk(`${this.#paths(name)[1]}${aside}`);
    return bytes !== undefined && (decodeRecord(bytes)?.serial ?? 0) >= serial;
  }

  async #write(name: string, text: string): Promise<void> {
    this.#prepared ??= this.#prepare();
    await this.#prepared.catch((error: unknown) => {
      this.#prepared = undefined; // tried again with the next record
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
      // A half-written file would only take the room that is missing.
      await Promise.allSettled(paths.map((one) => unlink(`${one}${aside}`)));
      throw failed.reason;
    }
    // The copy stands while the first is away. What is damaged takes no good record's place.
    if (!this.#harmed.delete(name)) await rename(path, `${path}${previous}`).catch(unlessMissing);
    for (const one of paths) await rename(`${one}${aside}`, one);
    await flushFolder(this.#folder);
    this.#serials.set(name, serial);
  }

  /** Says what format the folder has, and removes what the previous run left half written. */
  async #prepare(): Promise<void> {
    for (const name of await readdir(this.#folder))
      if (name.endsWith(aside)) await unlink(join(this.#folder, name)).catch(unlessMissing);
    await write(join(this.#folder, formatFile), Buffer.from(`${folderFormat}\n`));
  }

  #paths(name: string): readonly [string, string] {
    return [join(this.#folder, name), join(this.#folder, `${name}.copy`)];
  }
}

/** For a caller that cannot start without it. */
export const notKept = (folder: string, error: Error): SystoleError =>
  new SystoleError(
    'failed',
    `what must survive cannot be kept in ${folder}: ${error.message}. Make room there, or mend its disk`,
    { cause: error },
  );

const previous = '.previous';

const write = (path: string, bytes: Uint8Array): Promise<void> => writeFile(path, bytes, { mode: 0o600, flush: true });

function unlessMissing(error: unknown): void {
  if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
}
