/**
 * Saves the membership record as the host does: one write at a time, only the newest record, with a retry after a
 * failure.
 */
import type { StateRecord } from '@systole/messaging';
import type { EventQueue } from '../../determinism/event-queue.ts';
import type { Machine } from '../machines/machine.ts';

const RETRY_MS = 200;

export class MembershipSaves {
  readonly #machine: Machine;
  readonly #events: EventQueue;
  readonly #isRunning: () => boolean;
  #newest: { readonly record: StateRecord; readonly done: () => void } | undefined;

  constructor(machine: Machine, events: EventQueue, isRunning: () => boolean) {
    this.#machine = machine;
    this.#events = events;
    this.#isRunning = isRunning;
  }

  /** `done` is not called if a later record replaces this one before it is written. */
  save(record: StateRecord, done: () => void): void {
    const isIdle = this.#newest === undefined;
    this.#newest = { record, done };
    if (isIdle) this.#write();
  }

  #write(): void {
    const writing = this.#newest;
    if (writing === undefined) return;
    this.#machine.disk.save('membership', writing.record, ({ ok }) =>
      this.#machine.whenAwake(() => {
        if (!this.#isRunning()) return;
        if (!ok) return this.#events.after(RETRY_MS, () => (this.#isRunning() ? this.#write() : undefined));
        if (this.#newest === writing) this.#newest = undefined;
        this.#write();
        writing.done();
      }),
    );
  }
}
