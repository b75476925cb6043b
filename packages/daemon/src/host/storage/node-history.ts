/** What this node remembers of what happened: its events and their journal, and when it was last alive. */
import { join } from 'node:path';
import type { EventRow } from '@systole/api';
import { systemClock } from '@systole/linux/system/clock';
import { EventLog } from './event-log.ts';
import { Journal, touchEveryMs } from './journal.ts';
import type { Logger } from '@systole/linux/system/log';

interface NodeHistoryOptions {
  /** The daemon's state folder. */
  readonly state: string;
  readonly node: string;
  /** The machine has booted since this daemon last ran. */
  readonly hasBooted: boolean;
  /** What it had on disk and has lost, a sentence each. */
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
      log.error({ event: 'journal.failed', err: error }, 'could not write down what happens here');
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

/** The first event of a run: what `availability` needs to know of the time before it. */
function startOf(node: string, hasRebooted: boolean, lastAlive: number | undefined): Omit<EventRow, 'number'> {
  const booted = hasRebooted && lastAlive !== undefined ? ', the machine has booted' : '';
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
