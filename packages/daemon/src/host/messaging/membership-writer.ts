/**
 * Saves the membership record in the background. Runs one write at a time, writes only the newest record, and retries
 * after a failure.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { StateRecord } from '@systole/messaging';
import { membershipFormat } from '@systole/node';
import type { SlotRecord } from '../storage/slot-record.ts';
import { systemClock } from '@systole/linux/system/clock';
import { errorText } from '@systole/linux/system/error-text';
import type { MessagingCounters } from './thread-protocol.ts';

const retryMs = 200;

interface MembershipWriterEvents {
  /** Called when the record with this token is on disk. */
  readonly saved: (token: number) => void;
  readonly problem: (text: string) => void;
  readonly counters: Pick<MessagingCounters, 'savesFailed' | 'longestSaveMs'>;
}

export class MembershipWriter {
  readonly #slots: Pick<SlotRecord, 'save' | 'close'>;
  readonly #events: MembershipWriterEvents;
  #newest: { readonly record: StateRecord; readonly token: number | undefined } | undefined;
  #writing: Promise<void> = Promise.resolve();
  #isFailing = false;
  #isClosing = false;

  constructor(slots: Pick<SlotRecord, 'save' | 'close'>, events: MembershipWriterEvents) {
    this.#slots = slots;
    this.#events = events;
  }

  save(record: StateRecord, token?: number): void {
    const isIdle = this.#newest === undefined;
    this.#newest = { record, token };
    if (isIdle) this.#writing = this.#writeUntilSaved();
  }

  /** Resolves once the newest record is on disk, or after one more failed attempt. */
  async close(): Promise<void> {
    this.#isClosing = true;
    await this.#writing;
    await this.#slots.close();
  }

  async #writeUntilSaved(): Promise<void> {
    const { counters, saved, problem } = this.#events;
    for (let writing = this.#newest; writing !== undefined; writing = this.#newest) {
      const begin = systemClock.now();
      try {
        await this.#slots.save(JSON.stringify({ format: membershipFormat, ...writing.record }));
      } catch (error) {
        counters.savesFailed += 1;
        if (!this.#isFailing) problem(`cannot write the membership record; retrying: ${errorText(error)}`);
        this.#isFailing = true;
        if (this.#isClosing) return;
        await sleep(retryMs);
        continue;
      }
      this.#isFailing = false;
      counters.longestSaveMs = Math.max(counters.longestSaveMs, systemClock.now() - begin);
      if (this.#newest === writing) this.#newest = undefined;
      if (writing.token !== undefined) saved(writing.token);
    }
  }
}
