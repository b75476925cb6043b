/**
 * The event journal on disk: one JSON line per event, in two files of bounded size. When the newer file is full, it
 * replaces the older. `history` thus survives restarts, and a long-running node does not fill its
 * disk.
 *
 * Writes are not flushed or awaited. A power failure may lose the last few events, which the node's peers usually also
 * have.
 */
import { createReadStream, mkdirSync, statSync } from 'node:fs';
import { appendFile, rename, stat, utimes } from 'node:fs/promises';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { EventRow } from '@systole/api';
import { migrateEvent } from '@systole/cib/migrations';

/** The size limit of each file: about 20,000 events, or many months of a quiet cluster. */
export const journalFileBytes = 4 * 1024 * 1024;

/** The interval of liveness marks, and so the precision with which a machine's time of death is known. */
export const touchEveryMs = 30_000;

/** Maximum size of the events that wait in memory for a slow or hung disk. */
const waitingBytesMax = 4 * 1024 * 1024;

const names = ['journal.1.jsonl', 'journal.jsonl'] as const;

export class Journal {
  readonly #directory: string;
  readonly #problem: (error: Error) => void;
  readonly #fileBytes: number;
  /** Lines whose write has not begun. */
  #waiting: string[] = [];
  #waitingBytes = 0;
  #writing: Promise<void> | undefined;
  /** The size of the newer file; undefined until it has been read, and after an error. */
  #bytes: number | undefined;
  #isFailing = false;
  #isTouching = false;

  /** `problem` is called when lines cannot be written. Those events are lost, with no other effect. */
  constructor(directory: string, problem: (error: Error) => void, fileBytes = journalFileBytes) {
    this.#directory = directory;
    this.#problem = problem;
    this.#fileBytes = fileBytes;
    mkdirSync(directory, { recursive: true, mode: 0o700 });
  }

  append(row: EventRow): void {
    const line = `${JSON.stringify(row)}\n`;
    if (this.#waitingBytes > waitingBytesMax)
      return this.#failed(new Error('the disk cannot keep up; events are being dropped'));
    this.#waiting.push(line);
    this.#waitingBytes += line.length;
    this.#writing ??= this.#writeWaiting();
  }

  /** The newest `max` events since a time in milliseconds since the Unix epoch, oldest first. */
  async read(since: number, max: number, isWanted?: (row: EventRow) => boolean): Promise<readonly EventRow[]> {
    const lines: string[] = [];
    for (const name of names) {
      for await (const line of linesOf(join(this.#directory, name))) {
        const row = isWanted && readRow(line);
        if (row !== undefined && (row.at < since || isWanted?.(row) === false)) continue;
        lines.push(line);
        // Trim in large steps, so that the array is not copied for every line.
        if (lines.length > 2 * max) lines.splice(0, lines.length - max);
      }
    }
    return lines.slice(-max).flatMap((line) => {
      const row = readRow(line);
      return row === undefined || row.at < since ? [] : [row];
    });
  }

  /** Updates the file's modification time, which `lastAlive` reads. */
  async touch(): Promise<void> {
    if (this.#isTouching) return; // the previous update is stuck on a hung disk
    this.#isTouching = true;
    const now = new Date();
    try {
      await utimes(join(this.#directory, names[1]), now, now);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT') this.#failed(error as Error);
    } finally {
      this.#isTouching = false;
    }
  }

  /**
   * When the daemon's previous run was last alive, in milliseconds since the Unix epoch. Undefined if there was none.
   */
  lastAlive(): number | undefined {
    try {
      return statSync(join(this.#directory, names[1])).mtimeMs;
    } catch {
      return undefined; // the first run
    }
  }

  /** Resolves once all lines have been written. */
  async close(): Promise<void> {
    await this.#writing;
  }

  async #writeWaiting(): Promise<void> {
    while (this.#waiting.length > 0) {
      const lines = this.#waiting;
      this.#waiting = [];
      this.#waitingBytes = 0;
      try {
        await this.#write(lines);
        this.#isFailing = false;
      } catch (error) {
        this.#bytes = undefined; // retried with the next event, when a full disk may have room again
        this.#failed(error as Error);
      }
    }
    this.#writing = undefined;
  }

  async #write(lines: readonly string[]): Promise<void> {
    const path = join(this.#directory, names[1]);
    let bytes = this.#bytes ?? (await stat(path).catch(() => undefined))?.size ?? 0;
    let text = '';
    for (const line of lines) {
      if (bytes + Buffer.byteLength(line) > this.#fileBytes) {
        await appendFile(path, text, { mode: 0o600 });
        await rename(path, join(this.#directory, names[0]));
        [bytes, text] = [0, ''];
      }
      bytes += Buffer.byteLength(line);
      text += line;
    }
    await appendFile(path, text, { mode: 0o600 });
    this.#bytes = bytes;
  }

  /** Reported once, until a write succeeds again. */
  #failed(error: Error): void {
    if (!this.#isFailing) this.#problem(error);
    this.#isFailing = true;
  }
}

async function* linesOf(path: string): AsyncGenerator<string> {
  const stream = createReadStream(path, 'utf8');
  try {
    yield* createInterface({ input: stream, crlfDelay: Infinity });
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
  } finally {
    stream.destroy();
  }
}

/** Returns undefined for a line that a power failure has truncated. */
function readRow(line: string): EventRow | undefined {
  try {
    const row = JSON.parse(line) as Partial<EventRow>;
    return typeof row.at === 'number' && typeof row.number === 'number' ? migrateEvent(row as EventRow) : undefined;
  } catch {
    return undefined;
  }
}
