/**
 * Finds the transactions that a restart, or an operator's `STOP SLAVE`, has left in the relay log. They may have been acknowledged, so they
 * belong to the server's position.
 */
import { byCodeUnit } from '@systole/kernel';
import { namesIn } from './files.ts';
import { type Gtid, parseGtids, sequenceIn } from './gtid.ts';
import { eventsIn } from './log-events.ts';
import type { MariadbServer } from './server.ts';
import type { Row } from './session.ts';
import { relayLog } from './settings.ts';

export interface Transaction {
  readonly gtid: Gtid;
  readonly file: string;
  readonly position: number;
  readonly isComplete: boolean;
}

export interface Remainder {
  /** The last complete transaction of each domain. */
  readonly received: readonly Gtid[];
  /** The transaction with which the server can continue. Undefined if it has all of them, or if the next one is missing. */
  readonly next: Transaction | undefined;
}

/** A statement that stands alone has no `BEGIN`, and ends with its only query. */
export function endsTransaction({ Event_type: type, Info: info }: Row, isStandalone: boolean): boolean {
  if (type === 'Xid' || type === 'XA_prepare') return true;
  return type?.startsWith('Query') === true && (isStandalone || info === 'COMMIT' || info === 'ROLLBACK');
}

/** A transaction may continue in the next file. */
async function* transactionsIn(server: MariadbServer, files: readonly string[]): AsyncGenerator<Transaction> {
  let [open, isStandalone]: [Transaction | undefined, boolean] = [undefined, false];
  for (const file of files)
    for await (const event of eventsIn(server, 'RELAYLOG', file)) {
      const info = event['Info'] ?? '';
      const [gtid] = event['Event_type'] === 'Gtid' ? parseGtids(info.replace(/.*GTID/su, '')) : [];
      if (gtid !== undefined) {
        open = { gtid, file, position: Number(event['Pos']), isComplete: false };
        isStandalone = info.startsWith('GTID');
        yield open;
      } else if (open !== undefined && endsTransaction(event, isStandalone)) {
        yield { ...open, isComplete: true };
        open = undefined;
      }
    }
}

export const relayLogsOf = async ({ layout }: MariadbServer): Promise<readonly string[]> =>
  (await namesIn(layout.directory))
    .filter((name) => new RegExp(`^${relayLog}\\.\\d+$`, 'u').test(name))
    .toSorted(byCodeUnit);

/** Reads only the two ends of the log, so that the time does not depend on the backlog. */
export async function readRemainder(server: MariadbServer, applied: readonly Gtid[]): Promise<Remainder> {
  const files = await relayLogsOf(server);
  const isNew = ({ domain, sequence }: Gtid): boolean => sequence > sequenceIn(applied, domain);
  const tips = new Map<number, Gtid>();
  for (let count = 1; tips.size === 0 && count < 2 * files.length; count *= 2)
    for await (const { gtid, isComplete } of transactionsIn(server, files.slice(-count)))
      if (isComplete) tips.set(gtid.domain, gtid);
  const received = [...tips.values()].filter(isNew);
  if (received.length > 0)
    for await (const next of transactionsIn(server, files))
      if (isNew(next.gtid))
        return { received, next: next.gtid.sequence === sequenceIn(applied, next.gtid.domain) + 1 ? next : undefined };
  return { received, next: undefined };
}
