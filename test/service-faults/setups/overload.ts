/** A local program that takes all connections of a database. */
import type { Condition } from '../setup.ts';

/** `client` must keep its connection while it waits for input. */
export const holdConnections = (count: number, client: string): string =>
  `echo 'for _ in $(seq ${count}); do sleep 900 | ${client} & done; wait' >/run/leak; systemd-run --unit=leak sh /run/leak`;

export const releaseConnections = 'systemctl stop leak';

export const postgresqlOverload: Condition = {
  begin: holdConnections(110, 'setpriv --reuid postgres /usr/lib/postgresql/15/bin/psql -X'),
  end: releaseConnections,
};
