/** This node's history: its events, their journal, and when it was last alive. */
import { join } from 'node:path';
import type { EventRow } from '@systole/api';
import { systemClock } from '@systole/linux/system/clock';
import { EventLog } from './event-log.ts';
import { Journal, touchEveryMs } from './journal.ts';
import type { Logger } from '@systole/linux/system/log';

interface NodeHistoryOptions {
  /** The daemon's state directory. */
  readonly state: string;
  readonly node: string;
  /** Whether the machine has rebooted since the daemon last ran. */
  readonly hasBooted: boolean;
  /** Descriptions of the stored state that was lost, one sentence each. */
  readonly losses: readonly string[];
  readonly log: Logger;
}

export class NodeHistory {
  readonly events: EventLog;
  readonly #journal: Journal;
  readonly #touching: NodeJS.Timeout;

  private constructor(journal: Journal, events: EventLog) {
    this.#journal = journal;
    this.events = events;
    this.#touching = setInterval(() => void journal.touch(), touchEveryMs);
  }

  static async open({ state, node, hasBooted, losses, log }: NodeHistoryOptions): Promise<NodeHistory> {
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
    return new NodeHistory(journal, events);
  }

  async close(): Promise<void> {
    clearInterval(this.#touching);
    await this.#journal.close();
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
