/**
 * Stores the policy engine's inputs on disk, so that a past decision can be inspected and replayed. Each is one
 * compressed file in a directory of bounded size, from which the oldest are deleted first. The policy thread writes
 * them, and they are read on request.
 *
 * Files are written atomically, and the next run removes leftover temporary files. Nothing waits for a write: a failure
 * is logged, the input is lost, and the cluster continues.
 */
import { mkdir, readdir, readFile, stat, unlink } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { gunzip, gzip } from 'node:zlib';
import type { InputRow, StoredInput } from '@systole/api';
import { ignoreCodes, SystoleError } from '@systole/kernel';
import { replaceFile, temporaryEnding } from '@systole/linux/system/replace-file';

const compress = promisify(gzip);
const decompress = promisify(gunzip);

export interface InputBounds {
  /** 0 disables storing inputs. */
  readonly countMax: number;
  readonly bytesMax: number;
}

/** Enough for several weeks of a quiet cluster or one night of repeated failures, and small compared with a disk. */
export const inputBounds: InputBounds = { countMax: 1000, bytesMax: 64 * 1024 * 1024 };

/** Maximum number of inputs waiting for a slow disk. Each holds a CIB in memory, so further ones are dropped. */
const waitingMax = 8;
/** Maximum decompressed size: the largest CIB that messaging carries, plus a margin. */
const inputBytesMax = 64 * 1024 * 1024;
const namePattern = /^(\d{8})_(\d{4}-\d\d-\d\dT\d\d-\d\d-\d\d\.\d{3}Z)_(\d+)_(tr_[\w-]+)\.json\.gz$/;

export const inputDirectory = (state: string): string => join(state, 'policy-inputs');

/** The serial number comes first, so that names sort by age even if the clock was changed. */
function nameOf({ serial, at, number, transition }: Omit<InputRow, 'bytes'>): string {
  const time = new Date(at).toISOString().replaceAll(':', '-');
  return `${String(serial).padStart(8, '0')}_${time}_${number}_${transition}.json.gz`;
}

function readName(name: string): Omit<InputRow, 'bytes'> | undefined {
  const [, serial, time, number, transition] = namePattern.exec(name) ?? [];
  if (serial === undefined || time === undefined || transition === undefined) return undefined;
  const at = Date.parse(time.replace(/T(\d\d)-(\d\d)-/, 'T$1:$2:'));
  return { serial: Number(serial), at, number: Number(number), transition };
}

/** Lists the stored inputs, oldest first. Empty if the directory does not exist. @throws if it cannot be read. */
export async function listInputs(directory: string): Promise<readonly InputRow[]> {
  const rows: InputRow[] = [];
  for (const name of (await namesIn(directory)).toSorted()) {
    const row = readName(name);
    const bytes = row === undefined ? undefined : await sizeOf(join(directory, name));
    if (row !== undefined && bytes !== undefined) rows.push({ ...row, bytes });
  }
  return rows;
}

/** Returns undefined if the input is not stored. @throws SystoleError `failed` if the file is damaged. */
export async function readInput(directory: string, transition: string): Promise<StoredInput | undefined> {
  const text = await readInputText(directory, transition);
  return text === undefined ? undefined : (JSON.parse(text) as StoredInput);
}

/** Returns the input as JSON text. The main thread only forwards it, and parsing megabytes would block it. */
export async function readInputText(directory: string, transition: string): Promise<string | undefined> {
  const name = (await namesIn(directory)).toSorted().findLast((each) => readName(each)?.transition === transition);
  if (name === undefined) return undefined;
  try {
    const bytes = await decompress(await readFile(join(directory, name)), { maxOutputLength: inputBytesMax });
    return bytes.toString('utf8');
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined; // deleted in the meantime
    throw new SystoleError('failed', `${join(directory, name)} cannot be read: ${(error as Error).message}`, {
      cause: error,
    });
  }
}

export class InputStore {
  readonly #directory: string;
  readonly #bounds: InputBounds;
  /** The stored inputs, oldest first. Read once from the directory, which nothing else writes to. */
  #rows: InputRow[] | undefined;
  #last: Promise<void> = Promise.resolve();
  #waiting = 0;

  constructor(directory: string, bounds: InputBounds = inputBounds) {
    this.#directory = directory;
    this.#bounds = bounds;
  }

  /**
   * Resolves once the input is on disk, or immediately if storing is disabled. @throws if it cannot be written; earlier
   * inputs are unaffected.
   */
  keep(input: StoredInput): Promise<void> {
    if (this.#bounds.countMax === 0) return Promise.resolve();
    if (this.#waiting >= waitingMax)
      return Promise.reject(
        new Error(`${waitingMax} other inputs are still waiting for the disk under ${this.#directory}`),
      );
    this.#waiting += 1;
    const turn = this.#last.then(() => this.#write(input)).finally(() => (this.#waiting -= 1));
    this.#last = turn.catch(() => undefined);
    return turn;
  }

  async #write(input: StoredInput): Promise<void> {
    const rows = (this.#rows ??= await this.#prepare());
    // Favour speed over size, because the thread's next request may be for a failover.
    const packed = await compress(JSON.stringify(input), { level: 1 });
    const { bytesMax } = this.#bounds;
    if (packed.length > bytesMax)
      throw new Error(`it has ${packed.length} bytes, but the total limit is ${bytesMax} (policy_inputs.bytes)`);
    const { at, number, transition } = input;
    const row = { serial: (rows.at(-1)?.serial ?? 0) + 1, at, number, transition, bytes: packed.length };
    await this.#removeOldest(rows, packed.length);
    try {
      await replaceFile(join(this.#directory, nameOf(row)), packed, 0o600);
    } catch (error) {
      this.#rows = undefined; // re-read the directory next time, whatever went wrong
      throw error;
    }
    rows.push(row);
  }

  /** Deletes the oldest inputs to make room for one of this size. */
  async #removeOldest(rows: InputRow[], bytes: number): Promise<void> {
    let sum = rows.reduce((total, row) => total + row.bytes, bytes);
    for (let row = rows[0]; row !== undefined; row = rows[0]) {
      if (rows.length < this.#bounds.countMax && sum <= this.#bounds.bytesMax) return;
      await remove(join(this.#directory, nameOf(row)));
      sum -= row.bytes;
      rows.shift();
    }
  }

  async #prepare(): Promise<InputRow[]> {
    await mkdir(this.#directory, { recursive: true, mode: 0o700 });
    for (const name of await namesIn(this.#directory))
      if (name.endsWith(temporaryEnding)) await remove(join(this.#directory, name)); // left by a run that was interrupted while writing
    return [...(await listInputs(this.#directory))];
  }
}

const namesIn = async (directory: string): Promise<readonly string[]> =>
  (await readdir(directory).catch(ignoreCodes('ENOENT'))) ?? [];

/** Undefined if the file was deleted in the meantime. */
const sizeOf = async (path: string): Promise<number | undefined> =>
  (await stat(path).catch(ignoreCodes('ENOENT')))?.size;

const remove = (path: string): Promise<void> => unlink(path).catch(ignoreCodes('ENOENT'));
