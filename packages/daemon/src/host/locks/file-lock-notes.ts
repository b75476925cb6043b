/**
 * What must be known of locks on parts of files when the daemon is started again, a note a line. It need survive the daemon, not
 * the machine, so nothing is flushed.
 */
import { appendFileSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { FileLockNote } from '@systole/dlm/contract';
import { replaceUnflushed } from '@systole/linux/system/replace-file';

export class FileLockNotes {
  readonly #path: string;

  constructor(folder: string) {
    this.#path = join(folder, 'file-locks');
  }

  /** One that tells all replaces those before it. @throws where the folder is full. */
  add(note: FileLockNote): void {
    const line = `${JSON.stringify(note)}\n`;
    if (note.type === 'all') replaceUnflushed(this.#path, line);
    else appendFileSync(this.#path, line, { mode: 0o600 });
  }

  /** Whole lines only: the last may have been cut off. */
  read(): readonly FileLockNote[] {
    try {
      const lines = readFileSync(this.#path, 'utf8').split('\n').slice(0, -1);
      return lines.map((line) => JSON.parse(line) as FileLockNote);
    } catch {
      return [];
    }
  }
}
