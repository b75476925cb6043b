/**
 * A primary that has crashed usually has a few commits that no standby has received. Crash recovery can remove them, which saves a full
 * copy. That may remove acknowledged commits too, so it is used only under another running primary, and the binary logs are saved first.
 */
import { keptName, namesIn } from './files.ts';
import { formatGtids, type Gtid } from './gtid.ts';
import type { MariadbServer } from './server.ts';

/** Commits that were in progress are in the last two logs. */
const saveScript = `
[ ! -e rewound ] && [ -s "../$1.index" ] || exit 0
logs=$(tail -n 2 "../$1.index" | sed 's|.*/|../|')
rm -rf rewound.new; mkdir rewound.new
cp $logs rewound.new || { rm -r rewound.new; exit 1; }
sync rewound.new/* rewound.new; mv rewound.new rewound; sync .
echo saved`;

/** The monitor's own commits are not worth keeping. */
const extractScript = `
mariadb-binlog --no-defaults --skip-gtid-strict-mode --verbose --start-position="$2" rewound/* >rewound.sql
! grep -q '^# *Encryption scheme' rewound.sql || { echo 'they are encrypted' >&2; exit 1; }
if [ "$(grep -c '^#.*[[:space:]]GTID [0-9]' rewound.sql)" -gt "$(grep -c '^### UPDATE .mysql...systole_check.$' rewound.sql)" ]; then
  mkdir "$1"; mv rewound.sql "$1/transactions.sql"; sync "$1"/* "$1" .; echo kept
fi
rm -rf rewound rewound.sql`;

/** Requires a server that has crashed. Returns whether its logs have been saved. */
export async function saveLogs(server: MariadbServer): Promise<boolean> {
  const saving = server.script(saveScript, server.layout.binaryLog);
  return (await server.instance.attempt('save the binary logs', saving))?.trim() === 'saved';
}

/** Keeps the removed transactions after `fork`, which the primary lacks. Without a fork, it keeps the saved logs. */
export async function keepRewoundLogs(server: MariadbServer, fork: readonly Gtid[] = []): Promise<void> {
  const { instance, layout } = server;
  if (!(await namesIn(layout.work)).includes('rewound')) return;
  const name = `${keptName()}-binlog`;
  const output =
    fork.length === 0
      ? undefined
      : await instance.attempt('read the saved binary logs', server.script(extractScript, name, formatGtids(fork)));
  if (output === undefined) await server.script('rm -f rewound.sql; mv rewound "$1"', name);
  if (output?.trim() !== '')
    instance.call.log(`transactions that the primary may not have are kept in ${layout.work}/${name}`);
}
