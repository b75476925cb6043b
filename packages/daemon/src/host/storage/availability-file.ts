/**
 * The availability record on disk. The file is replaced only when a service goes up or down. In between, its
 * modification time shows until when it was known to be accurate.
 */
import { stat, utimes } from 'node:fs/promises';
import { join } from 'node:path';
import type { AvailabilityRecord } from '@systole/api';
import { OutageLedger } from '@systole/diagnostics/history/outage-ledger';
import { replaceFile } from '@systole/linux/system/replace-file';
import { loadOptionalFile } from './optional-file.ts';

const format = 'systole-availability/1';

export class AvailabilityFile {
  readonly #path: string;
  readonly #problem: (error: Error) => void;
  #ledger = new OutageLedger();
  #savedRevision = 0;
  #writing: Promise<void> | undefined;
  #isFailing = false;
  #isReadOnly = false;

  private constructor(state: string, problem: (error: Error) => void) {
    this.#path = join(state, 'availability.json');
    this.#problem = problem;
  }

  /** Never fails: a node must be able to start without its statistics. */
  static async open(state: string, problem: (error: Error) => void): Promise<AvailabilityFile> {
    const file = new AvailabilityFile(state, problem);
    const accept = (stored: AvailabilityRecord): Promise<void> => file.#accept(stored);
    file.#isReadOnly = (await loadOptionalFile({ path: file.#path, format, accept, problem })).isReadOnly;
    return file;
  }

  get ledger(): OutageLedger {
    return this.#ledger;
  }

  get hasChanges(): boolean {
    return this.#savedRevision !== this.#ledger.revision;
  }

  /** Saves the record as accurate until `now`. If a write is in progress, as on a hung disk, only waits for that one. */
  save(now: number): Promise<void> {
    return (this.#writing ??= this.#write(now).finally(() => (this.#writing = undefined)));
  }

  async close(now: number): Promise<void> {
    this.#ledger.suspend(now);
    await this.#writing;
    await this.save(now);
  }

  async #accept(stored: AvailabilityRecord): Promise<void> {
    const ledger = new OutageLedger(stored);
    ledger.suspend(Math.round((await stat(this.#path)).mtimeMs));
    ledger.compact(0); // drops nothing, but fails on a malformed entry
    this.#ledger = ledger;
  }

  async #write(now: number): Promise<void> {
    const { revision } = this.#ledger;
    if (this.hasChanges) this.#ledger.compact(now);
    if (this.#isReadOnly || revision === 0) return;
    try {
      if (this.hasChanges || this.#isFailing)
        await replaceFile(this.#path, JSON.stringify({ format, ...this.#ledger.record }), 0o600);
      await utimes(this.#path, now / 1000, now / 1000);
      this.#savedRevision = revision;
      this.#isFailing = false;
    } catch (error) {
      if (!this.#isFailing) this.#problem(error as Error);
      this.#isFailing = true;
    }
  }
}
