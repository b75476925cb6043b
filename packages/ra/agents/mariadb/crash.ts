/**
 * Finds what a crash may have left undone. Recovery completes InnoDB's transactions and changes of the schema. A statement on an account,
 * a routine or an XA transaction is logged before it takes effect, so the log may have it although the data does not.
 */
import { constants, open } from 'node:fs/promises';
import { ignoreCodes } from '@systole/kernel';
import { readOwnedFile } from '../../drivers/replication/instance.ts';
import { checkTable } from './accounts.ts';
import { eventsIn, nearEndOf } from './log-events.ts';
import type { MariadbServer } from './server.ts';
import type { Row } from './session.ts';

/** The offset of a binary log's flag that it is in use. */
const inUseByte = 21;

const recoverable =
  /^(?:use `(?:[^`]|``)*`; )?\s*(?:COMMIT$|SAVEPOINT\s|ROLLBACK\s|(?:FLUSH|ANALYZE|OPTIMIZE|TRUNCATE)\s|(?:CREATE|ALTER|DROP|RENAME)\s+(?:OR REPLACE\s+|UNIQUE\s+)?(?:TABLE|INDEX|DATABASE)\s)/iu;

/** The newest binary log, if the server has crashed. Requires a stopped server. */
export async function crashedLog({ layout: { directory, binaryLog } }: MariadbServer): Promise<string | undefined> {
  const name = (await readOwnedFile(`${directory}/${binaryLog}.index`))?.trim().split('/').at(-1);
  if (!name) return undefined;
  await using file = await open(`${directory}/${name}`, constants.O_RDONLY | constants.O_NONBLOCK).catch(
    ignoreCodes('ENOENT'),
  );
  const flags = (await file?.read(Buffer.alloc(1), 0, 1, inUseByte))?.buffer[0] ?? 0;
  return flags % 2 === 1 ? name : undefined;
}

/** A statement has long been complete if two of the monitor's commits follow it. */
export function endsInDoubt(events: readonly Row[]): boolean {
  const checks = events.flatMap(({ Event_type: type, Info: info }, at) =>
    type === 'Table_map' && info?.endsWith(`(${checkTable.name})`) === true ? at : [],
  );
  return events
    .slice(checks.at(-2) ?? 0)
    .some(({ Event_type: type, Info: info }) => type?.startsWith('Query') === true && !recoverable.test(info ?? ''));
}

/** Follows the start. The mark `unfinished` makes the server take a new copy before it follows a primary. */
export async function examineCrash(server: MariadbServer): Promise<void> {
  const { marks } = server.instance;
  const file = marks.get('crashed');
  if (file === undefined) return;
  const events = await Array.fromAsync(eventsIn(server, 'BINLOG', file, await nearEndOf(server, file)));
  if (endsInDoubt(events)) marks.set('unfinished', '');
}
