/**
 * The log from which a restarted daemon rebuilds its byte-range locks, with one entry per line. It need not survive a
 * reboot, so nothing is flushed.
 */
import { appendFileSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { FileLockNote } from '@systole/dlm/contract';
import { replaceUnflushed } from '@systole/linux/system/replace-file';

export class FileLockNotes {
  readonly #path: string;

  constructor(directory: string) {
    this.#path = join(directory, 'file-locks');
  }

  /** Appends an entry. A snapshot replaces all earlier entries. @throws if the file system is full. */
  add(note: FileLockNote): void {
    const line = `${JSON.stringify(note)}\n`;
    if (note.type === 'all') replaceUnflushed(this.#path, line);
    else appendFileSync(this.#path, line, { mode: 0o600 });
  }

  /** Reads complete lines only, since the last one may be truncated. */
  read(): readonly FileLockNote[] {
    try {
      const lines = readFileSync(this.#path, 'utf8').split('\n').slice(0, -1);
      return lines.map((line) => JSON.parse(line) as FileLockNote);
    } catch {
      return [];
    }
  }
}
