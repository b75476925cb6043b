/** When `ocf:systole:pgsql` with `rep_mode` lets a former primary start. The data is real; the cluster and the standard agent are scripts. */
import { execFileSync, spawnSync } from 'node:child_process';
import { chmodSync, existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { postgresqlPrograms as programs } from '../../../test/lab/platform.ts';
import { needs, skipIf } from '../../../test/support/needs.ts';

/** Makes three states of a former primary, and a successor that has received everything in `clean`. */
const makeData = `
start() { pg_ctl -D $1 -l log -o "-h '' -k $PWD -p $2 -F" start; }
initdb --no-sync --wal-segsize=1 -D ahead
trap 'for data in ahead successor; do pg_ctl -D $data -m immediate stop || :; done' EXIT
start ahead 1
pg_basebackup -h $PWD -p 1 -D successor -R --no-sync -c fast
start successor 2
until psql -h $PWD -p 1 postgres -c 'TABLE pg_stat_replication' | grep streaming; do sleep 0.1; done
mkdir crashed clean
cp -r ahead/global crashed
pg_ctl -D ahead stop
cp -r ahead/global clean
pg_ctl -D successor promote
start ahead 1
pg_ctl -D ahead stop`;

const scripts = {
  crm_node: 'echo $NODE',
  crm_attribute: 'if [ $7 = -v ]; then echo "$8" >$2.$6; else cat $2.$6 2>/dev/null || echo none; fi',
  'resource.d/heartbeat/pgsql': '[ $1 != start ] || [ ! -e PGSQL.lock ]',
};

describe('a former primary', skipIf(needs(`${programs}/initdb`).unmet), () => {
  let work = '';
  const act = (action: string, node: string, data: string): number | null =>
    spawnSync(join(import.meta.dirname, '../agents/pgsql/pgsql'), [action], {
      cwd: work,
      env: {
        PATH: `${work}:/usr/bin:/bin`,
        NODE: node,
        OCF_ROOT: work,
        OCF_RESOURCE_INSTANCE: 'db',
        OCF_RESKEY_pgctl: `${programs}/pg_ctl`,
        OCF_RESKEY_pgdata: data,
        OCF_RESKEY_tmpdir: work,
        OCF_RESKEY_rep_mode: 'sync',
        OCF_RESKEY_node_list: 'n1 n2',
      },
    }).status;

  beforeAll(() => {
    work = mkdtempSync(join(tmpdir(), 'systole-pgsql-'));
    chmodSync(work, 0o777);
    mkdirSync(join(work, 'resource.d/heartbeat'), { recursive: true });
    for (const [name, text] of Object.entries(scripts))
      writeFileSync(join(work, name), `#!/bin/sh\n${text}\n`, { mode: 0o755 });
    const user = process.getuid?.() === 0 ? { uid: 65_534, gid: 65_534 } : {};
    execFileSync('sh', ['-ec', makeData], {
      cwd: work,
      env: { PATH: `${programs}:/usr/bin:/bin` },
      stdio: 'pipe',
      ...user,
    });
    expect(act('promote', 'n2', 'successor')).toBe(0);
  }, 60_000);
  afterAll(() => rmSync(work, { recursive: true, force: true }));

  test.each([
    ['rejoins if its successor has all of its WAL', 'clean', 'DISCONNECT', 'LATEST', '1000', 0, false],
    [
      'stays down with more WAL than that, even after a clean shutdown',
      'ahead',
      'DISCONNECT',
      'LATEST',
      '1000',
      1,
      true,
    ],
    ['stays down after a crash and a failover', 'crashed', 'DISCONNECT', 'LATEST', 'none', 1, true],
    ['stays down while its standby is about to be promoted', 'crashed', 'LATEST', 'STREAMING|SYNC', '100', 1, true],
    ['stays down while its standby is being promoted', 'clean', 'DISCONNECT', 'STREAMING|SYNC', 'none', 1, true],
    ['starts after a site power cut, and keeps its lock', 'crashed', 'LATEST', 'STREAMING|SYNC', 'none', 0, true],
    ['starts if it has the only current data', 'crashed', 'LATEST', 'DISCONNECT', '-INFINITY', 0, true],
  ])('%s', (...[, data, own, other, score, status, isLocked]) => {
    const files = { 'PGSQL.lock': '', 'n1.db-data-status': own, 'n2.db-data-status': other, 'n2.master-db': score };
    for (const [name, text] of Object.entries(files)) writeFileSync(join(work, name), text);
    expect([act('start', 'n1', data), existsSync(join(work, 'PGSQL.lock'))]).toEqual([status, isLocked]);
  });
});
