/** `ocf:systole:pgsql` completes the swap of a new copy, wherever it was interrupted. The cluster and PostgreSQL are scripts. */
import { spawnSync } from 'node:child_process';
import { mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { needs, skipIf } from '../../../test/support/needs.ts';

const scripts = {
  crm_attribute: '[ "$7" != -G ] || echo HOLD',
  'systole-copies': 'echo n1=HOLD n2=HOLD; echo unbound',
  pg_controldata: `echo 'Database system identifier: 1
Catalog version number: 1
Latest checkpoint location: 0/1
Minimum recovery ending location: 0/0'`,
  pg_ctl: 'cat $WORK/data/base/table $WORK/data/pg_wal/0* >>$WORK/started; exit 1',
  // The power fails at the given flush.
  sync: 'echo >>$WORK/flushes; [ $(wc -l <$WORK/flushes) != $CUT_AT ] || kill -KILL $PPID',
};

const segment = '000000010000000000000001';

/** A data directory with its WAL and a tablespace elsewhere, each with a foreign file and a complete copy inside. */
const makeData = `
fill() {
  mkdir -p $1/base $1/global $1/pg_tblspc $2 $3/PG_15_1
  for file in $1/global/pg_control $1/base/table $1/base/only-$4 $2/${segment} $3/PG_15_1/index $1/dump; do echo $4 >$file; done
  echo 15 >$1/PG_VERSION
  ln -s $2 $1/pg_wal
  ln -s $3 $1/pg_tblspc/1
}
fill $WORK/data $WORK/wal $WORK/space old
fill $WORK/data/.systole-incoming $WORK/wal/.systole-incoming $WORK/space/.systole-incoming new
for directory in wal space; do echo old >$WORK/$directory/dump; done
mkdir -p $WORK/lib/pgsql/systole-db
touch $WORK/lib/pgsql/systole-db/replacing $WORK/started`;

const keepOldData = 'ln -s old $WORK/lib/pgsql/systole-db/keep-as';

const describeData = `cd $WORK; grep -r --exclude-dir=systole-kept . data wal space | sort; readlink data/pg_wal data/pg_tblspc/1 | sed "s,$WORK/,,"
find . -name '.systole-*' -o -name replacing -o -name keep-as; sort -u started`;

const swapped = `data/PG_VERSION:15
data/base/only-new:new
data/base/table:new
data/dump:old
data/global/pg_control:new
space/PG_15_1/index:new
space/dump:old
wal/${segment}:new
wal/dump:old
wal
space
new
`;

const readKept = `cd $WORK/data.kept/old; cat base/table pg_wal/${segment} pg_tblspc/1/PG_15_1/index`;

const agent = join(import.meta.dirname, '../agents/pgsql/pgsql');

/** @returns whether the first attempt was interrupted. */
function expectSwapAfterCutAt(flush: number, keeps: boolean): boolean {
  using work = mkdtempDisposableSync(join(tmpdir(), 'systole-pgsql-'));
  const { path } = work;
  for (const [name, text] of Object.entries(scripts))
    writeFileSync(join(path, name), `#!/bin/sh\nWORK=${path}\n${text}\n`, { mode: 0o755 });
  const env = {
    PATH: `${path}:/usr/bin:/bin`,
    WORK: path,
    CUT_AT: String(flush),
    HA_RSCTMP: join(path, 'run'),
    SYSTOLE_SOCKET: join(path, 'no-daemon'),
    OCF_RESOURCE_INSTANCE: 'db',
    OCF_RESKEY_CRM_meta_on_node: 'n1',
    OCF_RESKEY_pgctl: join(path, 'pg_ctl'),
    OCF_RESKEY_pgdata: join(path, 'data'),
    OCF_RESKEY_pgdba: 'root',
    OCF_RESKEY_logfile: join(path, 'log'),
    OCF_RESKEY_node_list: 'n1 n2',
  };
  const sh = (script: string) => spawnSync('unshare', ['--mount', 'sh', '-ec', script], { env, encoding: 'utf8' });
  const runJob = () => sh(`rm -rf $WORK/run; mount --bind $WORK/lib /var/lib; exec ${agent} follow`);
  expect(sh(`${makeData}\n${keeps ? keepOldData : ''}`).stderr).toBe('');
  const isInterrupted = runJob().signal === 'SIGKILL';
  // After a reboot, the start action would set this flag or start the server.
  if (isInterrupted) sh(`mount --bind $WORK/lib /var/lib; touch $WORK/run/pgsql-db/offline; ${agent} follow`);
  expect(sh(describeData).stdout, `power cut at flush ${flush}`).toBe(swapped);
  expect(sh(readKept).stdout).toBe(keeps ? 'old\nold\nold\n' : '');
  return isInterrupted;
}

function expectSwapAfterEveryCut(keeps: boolean): number {
  let flush = 1;
  while (expectSwapAfterCutAt(flush, keeps)) flush++;
  return flush;
}

const { unmet } = needs('root', 'unshare', 'setpriv');
const timeout = 300_000;

test('a swap survives a power cut at every step, and no mixed data is started', { ...skipIf(unmet), timeout }, () => {
  expect(expectSwapAfterEveryCut(false)).toBeGreaterThan(10);
});

test('so does a swap that keeps the old data', { ...skipIf(unmet), timeout }, () => {
  expect(expectSwapAfterEveryCut(true)).toBeGreaterThan(10);
});
