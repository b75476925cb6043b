/** Reads the events of a binary log or a relay log through the server, which also decrypts them. */
import type { MariadbServer } from './server.ts';
import { codeOf, type Row } from './session.ts';

const pageEvents = 4096;
const unreadable = 'ER_ERROR_WHEN_EXECUTING_COMMAND';
/** The offset of a log's first event. */
export const logStart = 4;

/** Ends with the last complete event, also in a file that a crash has cut off. */
export async function* eventsIn(
  { local }: MariadbServer,
  log: 'BINLOG' | 'RELAYLOG',
  file: string,
  from: number = logStart,
): AsyncGenerator<Row> {
  // Only the start of an event is known, so each page begins at the last event of the page before.
  for (let [position, skipped, size] = [from, 0, pageEvents]; size > 0;) {
    const [page] = await Promise.allSettled([
      local.query(`SHOW ${log} EVENTS IN ? FROM ? LIMIT ?, ?`, [file, position, skipped, size]),
    ]);
    if (page.status === 'rejected') {
      if (codeOf(page.reason) !== unreadable) throw page.reason;
      size = Math.floor(size / 2);
      continue;
    }
    yield* page.value;
    if (page.value.length < size) return;
    [position, skipped] = [Number(page.value.at(-1)?.['Pos']), 1];
  }
}

/** The position of an event that at least a page of others follow, or else the start. The server skips the events in between. */
export async function nearEndOf({ local }: MariadbServer, file: string): Promise<number> {
  for (let [before, position] = [logStart, logStart]; ;) {
    const [page] = await Promise.allSettled([
      local.query('SHOW BINLOG EVENTS IN ? FROM ? LIMIT ?, 1', [file, position, pageEvents]),
    ]);
    if (page.status === 'rejected' && codeOf(page.reason) !== unreadable) throw page.reason;
    const [next] = page.status === 'fulfilled' ? page.value : [];
    if (next === undefined) return before;
    [before, position] = [position, Number(next['Pos'])];
  }
}
