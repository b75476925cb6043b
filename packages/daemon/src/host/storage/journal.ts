/**
 * What happened on this node, on disk: one JSON line an event, in two files of bounded size. When the newer is full it
 * becomes the older, and what the older held is gone. So a restart forgets nothing that `history` and `availability`
 * tell of, and a node that lives for years fills no disk.
 *
 * Nothing waits for a line to be on the disk: a power cut may cost the last moments of a story that its peers tell as well.
 */
import { createReadStream, mkdirSync, statSync } from 'node:fs';
import { appendFile, rename, stat, utimes } from 'node:fs/promises';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { EventRow } from '@systole/api';

/** Bytes of each of the two files: some twenty thousand events, in a quiet cluster many months. */
export const journalFileBytes = 4 * 1024 * 1024;

/** So exactly it is known when a node was last alive, if its machine dies. */
export const touchEveryMs = 30_000;

/** Events that may wait in memory for a slow or hung disk. */
const waitingBytesMax = 4 * 1024 * 1024;

const names = ['journal.1.jsonl', 'journal.jsonl'] as const;

export class Journal {
  readonly #folder: string;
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

  /** `problem` is told when lines cannot be written; events are then lost, and nothing else. */
  constructor(folder: string, problem: (error: Error) => void, fileBytes = journalFileBytes) {
    this.#folder = folder;
    this.#problem = problem;
    this.#fileBytes = fileBytes;
    mkdirSync(folder, { recursive: true, mode: 0o700 });
  }

  append(row: EventRow): void {
    const line = `${JSON.stringify(row)}\n`;
    if (this.#waitingBytes > waitingBytesMax)
      return this.#failed(new Error('the disk does not keep up; events are dropped'));
    this.#waiting.push(line);
    this.#waitingBytes += line.length;
    this.#writing ??= this.#writeWaiting();
  }

  /** Events since a time (milliseconds since 1970), oldest first, the newest `max` of them. */
  async read(since: number, max: number): Promise<readonly EventRow[]> {
    const lines: string[] = [];
    for (const name of names) {
      for await (const line of linesOf(join(this.#folder, name))) {
        lines.push(line);
        // Cut in large steps, so that each line does not move all others.
        if (lines.length > 2 * max) lines.splice(0, lines.length - max);
      }
    }
    return lines.slice(-max).flatMap((line) => {
      const row = readRow(line);
      return row === undefined || row.at < since ? [] : [row];
    });
  }

  /** Says that this node lives, for `lastAlive`. */
  async touch(): Promise<void> {
    if (this.#isTouching) return; // the disk hangs
    this.#isTouching = true;
    const now = new Date();
    try {
      await utimes(join(this.#folder, names[1]), now, now);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT') this.#failed(error as Error);
    } finally {
      this.#isTouching = false;
    }
  }

  /** When the previous run of this daemon was last alive; milliseconds since 1970. Undefined: there was none. */
  lastAlive(): number | undefined {
    try {
      return statSync(join(this.#folder, names[1])).mtimeMs;
    } catch {
      return undefined; // the first run
    }
  }

  /** Fulfilled when all lines are in their files. */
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
        this.#bytes = undefined; // tried again with the next event: a full disk may have room by then
        this.#failed(error as Error);
      }
    }
    this.#writing = undefined;
  }

  async #write(lines: readonly string[]): Promise<void> {
    const path = join(this.#folder, names[1]);
    let bytes = this.#bytes ?? (await stat(path).catch(() => undefined))?.size ?? 0;
    let text = '';
    for (const line of lines) {
      if (bytes + Buffer.byteLength(line) > this.#fileBytes) {
        await appendFile(path, text, { mode: 0o600 });
        await rename(path, join(this.#folder, names[0]));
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

/** A line that a power cut has torn is left out. */
function readRow(line: string): EventRow | undefined {
  try {
    const row = JSON.parse(line) as Partial<EventRow>;
    return typeof row.at === 'number' && typeof row.number === 'number' ? (row as EventRow) : undefined;
  } catch {
    return undefined;
  }
}
