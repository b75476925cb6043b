/** This node's history: its events, their journal, when it was last alive, and why it rebooted. */
import { join } from 'node:path';
import type { EventRow } from '@systole/api';
import { rebootCause } from '@systole/diagnostics/findings/unclean-reboots';
import { bootId } from '@systole/linux/system/boot';
import { hasCausedBoot } from '@systole/linux/system/watchdog-status';
import { systemClock } from '@systole/linux/system/clock';
import { EventLog } from './event-log.ts';
import { Journal, touchEveryMs } from './journal.ts';
import { RunRecord } from './run-record.ts';
import type { Logger } from '@systole/linux/system/log';

interface NodeHistoryOptions {
  /** The daemon's state directory. */
  readonly state: string;
  readonly node: string;
  /** Whether the machine has rebooted since the daemon last ran. */
  readonly hasBooted: boolean;
  /** Descriptions of the stored state that was lost, one sentence each. */
  readonly losses: readonly string[];
  /** The watchdog device. */
  readonly watchdog?: string | undefined;
  readonly log: Logger;
}

export class NodeHistory {
  readonly events: EventLog;
  readonly run: RunRecord;
  readonly #options: NodeHistoryOptions;
  #resetCause: string | undefined;
  readonly #journal: Journal;
  readonly #touching: NodeJS.Timeout;

  private constructor(options: NodeHistoryOptions, journal: Journal, events: EventLog, run: RunRecord) {
    this.#options = options;
    this.run = run;
    this.#journal = journal;
    this.events = events;
    this.#touching = setInterval(() => void journal.touch(), touchEveryMs);
  }

  static async open(options: NodeHistoryOptions): Promise<NodeHistory> {
    const { state, node, hasBooted, losses, watchdog, log } = options;
    const journal = new Journal(join(state, 'journal'), (error) => {
      log.error({ event: 'journal.failed', err: error }, 'could not write to the event journal');
    });
    const lastAlive = journal.lastAlive();
    const events = await EventLog.open(journal);
    events.add(startOf(node, hasBooted, lastAlive));
    for (const text of losses) {
      log.error({ event: 'record.lost' }, text);
      const at = systemClock.wall();
      events.add({ at, level: 'error', subsystem: 'daemon', event: 'record.lost', text, fields: { node } });
    }
    const isWatchdogReset = watchdog !== undefined && hasCausedBoot(watchdog);
    const facts = {
      boot: bootId(),
      hasBooted,
      lastAlive: Math.floor(lastAlive ?? systemClock.wall()),
      isWatchdogReset,
    };
    const run = await RunRecord.open(state, facts, (err) =>
      log.warn(
        { event: 'record.failed', err },
        'could not record the state of this run; the cause of a reboot may be lost',
      ),
    );
    return new NodeHistory(options, journal, events, run);
  }

  /** Call when the node starts to run. */
  begin(): void {
    const { found } = this.run;
    if (found !== undefined)
      this.#record('warn', 'node.rebooted', `${this.#options.node} rebooted without a shutdown: ${rebootCause(found)}`);
    this.run.begin();
  }

  /** Records why the machine is about to reset, in the words for afterwards. Without a cause, the reset has been averted. */
  expectReset(cause: string | undefined, isWatchdogTest = false): void {
    if (cause === this.#resetCause) return;
    this.#resetCause = cause;
    this.run.expectReset(cause, isWatchdogTest);
    const { node } = this.#options;
    if (cause === undefined) this.#record('info', 'reset.averted', `${node} is no longer about to reset`);
    else this.#record('warn', 'reset.expected', `${node} may reset within seconds; the cause is recorded as: ${cause}`);
  }

  #record(level: 'warn' | 'info', event: string, text: string): void {
    const { node, log } = this.#options;
    log[level]({ event }, text);
    this.events.add({ at: systemClock.wall(), level, subsystem: 'daemon', event, text, fields: { node } });
  }

  async close(): Promise<void> {
    clearInterval(this.#touching);
    await Promise.all([this.#journal.close(), this.run.end()]);
  }
}

/** The first event of a run, with what `availability` needs to know about the preceding gap. */
function startOf(node: string, hasRebooted: boolean, lastAlive: number | undefined): Omit<EventRow, 'number'> {
  const booted = hasRebooted && lastAlive !== undefined ? ' after a reboot' : '';
  const alive = lastAlive === undefined ? '' : `; it was last alive ${new Date(lastAlive).toISOString()}`;
  return {
    at: systemClock.wall(),
    level: 'info',
    subsystem: 'daemon',
    event: 'daemon.started',
    text: `the daemon of ${node} starts${booted}${alive}`,
    fields: { node, hasRebooted, ...(lastAlive === undefined ? {} : { lastAlive }) },
  };
}
