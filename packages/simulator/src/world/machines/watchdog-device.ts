/**
 * A machine's watchdog device, as far as opening and closing it affects the countdown. Linux feeds a running watchdog
 * when its last descriptor is closed without the magic character, and when the next process opens it and sets the
 * timeout. `MachineControl` runs the countdown and polls the daemon for its regular feeds.
 */
import type { EventQueue } from '../../determinism/event-queue.ts';

export class WatchdogDevice {
  readonly #events: EventQueue;
  #descriptors = 0;
  #isRunning = false;
  /** When the kernel last fed the watchdog because the device was opened or closed. */
  fedByKernelAt = -Infinity;

  constructor(events: EventQueue) {
    this.#events = events;
  }

  open(): void {
    if (this.#descriptors > 0) throw new Error('EBUSY: the watchdog is already open');
    if (this.#isRunning) this.fedByKernelAt = this.#events.now;
    this.#descriptors = 1;
    this.#isRunning = true;
  }

  /** Whether any process has the device open. */
  get isOpen(): boolean {
    return this.#descriptors > 0;
  }

  /** A child process inherits the descriptor. */
  inherit(): void {
    this.#descriptors += 1;
  }

  /** Closes one descriptor without the magic character, as the death of a process does. */
  close(): void {
    this.#descriptors -= 1;
    if (this.#descriptors === 0) this.fedByKernelAt = this.#events.now;
  }

  /** Writes the magic character and closes all descriptors. */
  disarm(): void {
    this.#descriptors = 0;
    this.#isRunning = false;
  }
}
