/** Redis in the database suite. */
import type { Scene } from '../faults.ts';
import { redis as published } from '../setups/redis.ts';
import type { Kind } from '../soak.ts';
import { type Database, intermediateCertificate, type Setting } from './database.ts';
import { drainStandby, expectWrites, settle, switchOver } from './steps.ts';

const local = 'REDISCLI_AUTH=secret timeout 30 redis-cli -e';
const client = 'REDISCLI_AUTH=secret timeout 3 redis-cli -e -h $host';

const directives = (...lines: readonly string[]): string =>
  `printf '%s\\n' '${lines.join("' '")}' >>/etc/redis/redis.conf`;

const settings: Readonly<Record<string, Setting>> = {
  'no snapshots': { files: directives('save ""') },
  'sync after every write': { files: directives('appendonly yes', 'appendfsync always') },
  'plain append-only file': {
    files: directives('appendonly yes', 'aof-use-rdb-preamble no', 'auto-aof-rewrite-min-size 1mb'),
  },
  'idle timeout': { files: directives('timeout 5', 'tcp-keepalive 10') },
  'dangerous commands disabled': {
    files: directives(...['FLUSHALL', 'FLUSHDB', 'KEYS', 'DEBUG'].map((name) => `rename-command ${name} ""`)),
  },
  'replication through the disk': { files: directives('repl-diskless-sync no', 'repl-backlog-size 16kb') },
  'diskless loading': { files: directives('repl-diskless-load swapdb') },
  'no stale reads': { files: directives('replica-serve-stale-data no') },
  'memory limit': { files: directives('maxmemory 200mb', 'maxmemory-policy volatile-lru') },
  'one database': { files: directives('databases 1') },
  'saved by CONFIG REWRITE': { statements: `${local} CONFIG REWRITE` },
  'intermediate CA': {
    files: `${intermediateCertificate('redis')}
${directives('tls-port 16379', 'tls-cert-file /etc/db-tls/fullchain.pem', 'tls-key-file /etc/db-tls/cert.key')}
${directives('tls-ca-cert-file /etc/db-tls/chain.pem', 'tls-auth-clients no')}`,
  },
};

const rewriteConfiguration = ({ cluster }: Scene): Promise<void> => cluster.onAll(`${local} CONFIG REWRITE`);

const faults: Readonly<Record<string, Kind['inject']>> = {
  'CONFIG REWRITE, then a drained standby': async (scene) => {
    await rewriteConfiguration(scene);
    await drainStandby(scene, () => settle().then(() => expectWrites(scene, 'while a standby is drained')));
  },
  'CONFIG REWRITE, then a switchover': (scene) => rewriteConfiguration(scene).then(() => switchOver(scene)),
  'all connections closed': ({ cluster }) =>
    cluster.onAll(`for type in normal replica master; do ${local} CLIENT KILL TYPE $type; done`).then(settle),
};

export const redis: Database = {
  kind: 'redis',
  service: 'redis',
  unit: 'redis-server',
  port: 6379,
  replicationPort: 16_379,
  dataDirectory: '/var/lib/redis',
  hasStrictMode: false,
  lossMsMax: 14_000,
  needs: published.needs,
  mainProcess: published.mainProcess,
  brokenConfiguration: published.brokenConfiguration,
  logFiles: '/var/log/redis/*.log',
  prepare: directives('requirepass secret'),
  schema: `${local} SADD orders 0`,
  settings,
  request: published.request,
  readBack: `${local} -h $host SMEMBERS orders`,
  isReady: `[ "$(${client} SISMEMBER orders $n)" = 1 ]`,
  bulkWrite: 'redis-benchmark -a secret -h $host -q -t set -n 300 -c 1 -d 10000',
  purgeLogs: `${local} BGREWRITEAOF`,
  dumpAndRestore: `${local} --rdb /root/dump.rdb
${local} --raw DUMP orders | head -c -1 >/root/orders; ${local} DEL restored; ${local} -x RESTORE restored 0 </root/orders`,
  rewrite: `${local} SUNIONSTORE orders orders; ${local} BGREWRITEAOF`,
  delayApplying: `${local} CLIENT PAUSE 20000 WRITE`,
  forcePromotion: ({ cluster, standby }) => cluster.sh(standby, `systole --force service promote redis ${standby}`),
  faults: Object.entries(faults).map(([name, inject]) => ({
    name,
    weight: 1,
    needsRedundancy: true,
    lostWritesMax: 0,
    inject,
  })),
};
