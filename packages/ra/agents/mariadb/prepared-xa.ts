/**
 * MariaDB logs `XA COMMIT` before InnoDB commits, and crash recovery does not complete it. The log then has a transaction that is only
 * prepared in the data, so the GTIDs cannot show that difference.
 */
import type { MariadbServer } from './server.ts';
import type { Session } from './session.ts';

/** A standby that is further behind is compared by a later monitor. */
const catchUpS = 0.5;

const preparedOn = async (session: Session): Promise<ReadonlySet<string>> =>
  new Set((await session.query(`XA RECOVER FORMAT = 'SQL'`)).map((row) => row['data'] ?? ''));

/** After a crash, any transaction that the primary has ended may be one of those. */
export async function hasStrayTransaction(server: MariadbServer, primary: Session): Promise<boolean> {
  const { marks } = server.instance;
  if (marks.has('stray-xa')) return true;
  const own = marks.has('crashed') ? await preparedOn(server.local) : new Set<string>();
  return own.size > 0 && !own.isSubsetOf(await preparedOn(primary));
}

/**
 * A primary that has crashed can leave its standbys with such a transaction too. It is still prepared after the standby has applied the
 * log up to a point at which the primary no longer had it. Applications may reuse a name, so two monitors must see that.
 */
export async function comparePrepared(server: MariadbServer, primary: string): Promise<void> {
  const { local, instance } = server;
  const before = await preparedOn(local);
  if (before.size === 0) return void instance.marks.delete('suspect-xa');
  using peer = await server.openPeer(primary);
  const ended = before.difference(await preparedOn(peer));
  if (
    ended.size > 0 &&
    (await local.value('MASTER_GTID_WAIT(?, ?)', [await peer.value('@@gtid_binlog_pos'), catchUpS])) !== '0'
  )
    return;
  const stray = ended.intersection(await preparedOn(local)).difference(await preparedOn(peer));
  const suspects = new Set(instance.marks.get('suspect-xa')?.split('\n'));
  instance.marks.set('suspect-xa', [...stray].join('\n'));
  if (!stray.isDisjointFrom(suspects)) instance.marks.set('stray-xa', '');
}
