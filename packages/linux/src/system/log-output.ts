/**
 * Standard output for the log, written without ever blocking the daemon. If the reader (journald, a pipe, a terminal, a file on
 * a hung disk) does not keep up, lines wait in memory up to a limit. Further lines are dropped and counted.
 */
import { fstatSync, writeFile, writeFileSync } from 'node:fs';
import process from 'node:process';

/** Enough for several thousand lines, or several failovers of a large cluster. */
const waitingBytesMax = 4 * 1024 * 1024;

/** Writes all of `lines`, and calls `done` now or later. */
type WriteLines = (lines: string, done: (error?: Error | null) => void) => void;

export class LogOutput {
  readonly #writeLines: WriteLines;
  readonly #linesDropped: (count: number) => void;
  #waiting = '';
  #isWriting = false;
  #dropped = 0;

  /** `linesDropped` is called when the reader has caught up. */
  constructor(writeLines: WriteLines, linesDropped: (count: number) => void) {
    this.#writeLines = writeLines;
    this.#linesDropped = linesDropped;
  }

  write(line: string): void {
    if (this.#waiting.length + line.length > waitingBytesMax) this.#dropped += 1;
    else this.#waiting += line;
    this.#writeWaiting();
  }

  /** Removes and returns the lines whose write has not begun. */
  takeWaiting(): string {
    const lines = this.#waiting;
    this.#waiting = '';
    return lines;
  }

  #writeWaiting(): void {
    if (this.#isWriting || this.#waiting === '') return;
    const lines = this.takeWaiting();
    this.#isWriting = true;
    this.#writeLines(lines, (error) => {
      this.#isWriting = false;
      const hasFailed = error !== null && error !== undefined;
      if (hasFailed) this.#dropped += lines.split('\n').length - 1;
      this.#writeWaiting();
      const dropped = this.#dropped;
      if (hasFailed || dropped === 0) return;
      this.#dropped = 0;
      this.#linesDropped(dropped);
    });
  }
}

/** Node writes to pipes and sockets without blocking, and immediately if there is room. */
const writeToPipe: WriteLines = (lines, done) => {
  let isDone = false;
  process.stdout.write(lines, (error) => (isDone ? undefined : done(error)));
  isDone = process.stdout.writableLength === 0;
  if (isDone) done();
};

/** Files and terminals go through Node's thread pool. */
const writeToFile: WriteLines = (lines, done) => writeFile(1, lines, done);

export function standardOutput(linesDropped: (count: number) => void): LogOutput {
  const stat = fstatSync(1);
  if (stat.isFIFO() || stat.isSocket()) {
    process.stdout.on('error', () => undefined); // the reader is gone, and there is nowhere left to report that
    return new LogOutput(writeToPipe, linesDropped);
  }
  const output = new LogOutput(writeToFile, linesDropped);
  process.on('exit', () => {
    try {
      writeFileSync(1, output.takeWaiting());
    } catch {
      // The disk is full or the terminal is gone; the exit code must stay what it is.
    }
  });
  return output;
}
