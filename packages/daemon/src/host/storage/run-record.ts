/**
 * Records whether the daemon is running, and why its machine may be about to reset. If the record of a running daemon is found
 * after a boot, the machine went down without a shutdown.
 *
 * The watchdog never waits for a write, so a hung disk cannot prevent a reset.
 */
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { UncleanReboot } from '@systole/api';
import { defined } from '@systole/kernel';
import { replaceFile } from '@systole/linux/system/replace-file';

interface Stored {
  readonly boot?: string;
  /** Set until the daemon has stopped and its watchdog is disarmed. */
  readonly isRunning?: boolean;
  readonly resetCause?: string | undefined;
  /** The reset is left to the watchdog device, to test it. */
  readonly isWatchdogTest?: boolean;
  /** The latest one, until an operator dismisses it. */
  readonly uncleanReboot?: UncleanReboot | undefined;
}

export interface BootFacts {
  readonly boot: string;
  readonly hasBooted: boolean;
  /** When the previous daemon was last known to run, in milliseconds since the Unix epoch. */
  readonly lastAlive: number;
  /** The watchdog's driver reports that it caused this boot. */
  readonly isWatchdogReset: boolean;
}

export class RunRecord {
  readonly #path: string;
  readonly #problem: (error: unknown) => void;
  #stored: Stored;
  #writing: Promise<void> = Promise.resolve();
  /** The unclean reboot that ended the previous run. */
  readonly found: UncleanReboot | undefined;
  readonly hasPassedWatchdogTest: boolean;

  private constructor(path: string, previous: Stored, facts: BootFacts, problem: (error: unknown) => void) {
    this.#path = path;
    this.#problem = problem;
    const isUnclean = previous.isRunning === true && (facts.hasBooted || previous.boot !== facts.boot);
    const hang = facts.isWatchdogReset ? 'its watchdog reset it, because the daemon or the machine hung' : undefined;
    this.found = isUnclean ? { at: facts.lastAlive, ...defined({ cause: previous.resetCause ?? hang }) } : undefined;
    this.hasPassedWatchdogTest = isUnclean && previous.isWatchdogTest === true;
    this.#stored = { boot: facts.boot, uncleanReboot: this.found ?? previous.uncleanReboot };
  }

  /** A record that is missing or damaged counts as that of a clean stop. */
  static async open(state: string, facts: BootFacts, problem: (error: unknown) => void): Promise<RunRecord> {
    const path = join(state, 'last-run.json');
    const previous = await readFile(path, 'utf8')
      .then((text) => JSON.parse(text) as Stored | null)
      .catch(() => null);
    return new RunRecord(path, previous ?? {}, facts, problem);
  }

  get uncleanReboot(): UncleanReboot | undefined {
    return this.#stored.uncleanReboot;
  }

  /** Resolves once all changes so far are on disk. */
  get written(): Promise<void> {
    return this.#writing;
  }

  begin(): void {
    this.#update({ isRunning: true });
  }

  /** Without a cause, the reset has been averted. */
  expectReset(resetCause: string | undefined, isWatchdogTest = false): void {
    this.#update({ resetCause, isWatchdogTest });
  }

  dismiss(): void {
    if (this.uncleanReboot !== undefined) this.#update({ uncleanReboot: undefined });
  }

  /** Resolves once the record is on disk. */
  end(): Promise<void> {
    if (this.#stored.resetCause === undefined) this.#update({ isRunning: false });
    return this.#writing;
  }

  #update(change: Stored): void {
    this.#stored = { ...this.#stored, ...change };
    this.#writing = this.#writing
      .then(() => replaceFile(this.#path, JSON.stringify(this.#stored), 0o600))
      .catch(this.#problem);
  }
}
