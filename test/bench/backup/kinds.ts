/** For each kind of data: a server with that much of it, and what an operator would run by hand. All scripts run as root in `$root`. */
import type { BackupTarget } from '@systole/procedures/backup-task';

export interface Kind {
  readonly target: (root: string) => Pick<BackupTarget, 'kind'> & Partial<BackupTarget>;
  /** Creates about `$megabytes` of data, and starts the server. */
  readonly create: string;
  readonly stop: string;
  /** Creates empty repositories, which is not measured. */
  readonly initialize: string;
  readonly backUp: string;
  /** Fills `restored` with data that a server has opened and closed, as Systole's restore does. */
  readonly restore: string;
  /** Writes for `$seconds`, and prints the commits per second. */
  readonly load?: string;
}

const bin = '/usr/lib/postgresql/15/bin';
const asPostgres = 'setpriv --reuid postgres --regid postgres --init-groups';
const pgbench = `${asPostgres} ${bin}/pgbench -h $root`;
const pgbackrest = `${asPostgres} pgbackrest --config=$root/pgbackrest.conf --stanza=shop`;
const restic = 'restic --quiet -r $root/by-hand';
/** Each repository gets a key that takes a time of its own to open, so both sides get the same one. */
const initialize = `${restic} init; mkdir -p location/services/shop; cp -a by-hand location/services/shop/data`;
const mariadb = 'mariadb --defaults-file=my.cnf -BN';
const redis = 'redis-cli -e -s redis/socket';

/** A script that runs a server until the condition holds. */
const briefly = (server: string, isReady: string, signal: string): string =>
  `${server} >/dev/null 2>&1 & until { ${isReady}; } >/dev/null 2>&1; do kill -0 $!; sleep 0.1; done; kill -${signal} $!; wait $!`;

/** Text that compresses by a quarter. */
const text = (bytes: string): string =>
  `openssl enc -aes-128-ctr -K 00 -iv 00 </dev/zero 2>/dev/null | base64 -w 1000 | head -c ${bytes}`;

export const kinds: Readonly<Record<BackupTarget['kind'], Kind>> = {
  files: {
    target: (root) => ({ kind: 'files', paths: [`${root}/files`] }),
    create: `mkdir files; ${text('${megabytes}MB')} | split -a 5 -b 250K - files/`,
    stop: 'true',
    initialize,
    backUp: `${restic} backup $root/files`,
    restore: `${restic} restore latest --target restored`,
  },
  postgresql: {
    target: (root) => ({
      kind: 'postgresql',
      parameters: { pgctl: `${bin}/pg_ctl`, pgdata: `${root}/data`, socketdir: root },
    }),
    create: `${asPostgres} ${bin}/initdb -N -D data
      cat >>data/postgresql.conf <<END
listen_addresses = ''
unix_socket_directories = '$root'
archive_mode = on
archive_command = 'test ! -d $root/by-hand/archive || pgbackrest --config=$root/pgbackrest.conf --stanza=shop archive-push %p'
END
      cat >pgbackrest.conf <<END
[global]
repo1-path=$root/by-hand
repo1-cipher-type=aes-256-cbc
repo1-cipher-pass=$RESTIC_PASSWORD
compress-type=zst
process-max=$(( $(nproc) > 8 ? 4 : ($(nproc) + 1) / 2 ))
start-fast=y
log-level-file=off
lock-path=$root/locks
[shop]
pg1-path=$root/data
pg1-socket-path=$root
END
      ${asPostgres} ${bin}/pg_ctl -D data -l data.log start
      ${pgbench} -i -q -I dtGvp -s $(( (megabytes - 8) / 15 )) 2>&1; ${asPostgres} ${bin}/psql -h $root -c CHECKPOINT`,
    stop: `${asPostgres} ${bin}/pg_ctl -D data -m immediate stop`,
    initialize: `chown postgres by-hand; ${pgbackrest} stanza-create`,
    backUp: `${pgbackrest} backup --type=full`,
    restore: `${pgbackrest} restore --pg1-path=$root/restored
      ${briefly(
        `${asPostgres} ${bin}/postgres -D restored -p 5433 -c archive_mode=off -c hot_standby=off`,
        '[ ! -e restored/recovery.signal ] && grep ready restored/postmaster.pid',
        'INT',
      )}`,
    load: `${pgbench} -n -N -c 4 -T $seconds | awk '$1 == "tps" { print $3 }'`,
  },
  mariadb: {
    target: (root) => ({ kind: 'mariadb', parameters: { config: `${root}/my.cnf` } }),
    create: `printf '%s\\n' [client-server] socket=$root/data/socket [mysqld] datadir=$root/data skip-networking log-bin=mariadb-bin \\
        binlog-format=ROW sync-binlog=1 server-id=4026531841 >my.cnf
      mariadb-install-db --no-defaults --user=mysql --datadir=$root/data --skip-test-db
      setsid mariadbd --defaults-file=my.cnf --user=mysql >data.log 2>&1 &
      timeout 100 sh -c 'until mariadb-admin --defaults-file=my.cnf ping 2>&1; do sleep 0.2; done'
      install -d -o mysql data/.systole; (cat my.cnf; printf '[mariadb-backup]\\nuser=mysql\\n') >data/.systole/client.cnf
      ${mariadb} -e "CREATE DATABASE shop; USE shop; CREATE TABLE orders (id SERIAL, note TEXT); SET sql_log_bin = 0;
        INSERT INTO orders SELECT seq, TO_BASE64(RANDOM_BYTES(600)) FROM seq_1_to_\${megabytes}000;
        SET GLOBAL innodb_max_dirty_pages_pct = 0; DO SLEEP(3); SET GLOBAL innodb_max_dirty_pages_pct = DEFAULT"`,
    stop: 'mariadb-admin --defaults-file=my.cnf shutdown',
    initialize,
    backUp: `mariadb-backup --defaults-file=my.cnf --backup --stream=mbstream --target-dir=$root/by-hand 2>/dev/null | ${restic} backup --stdin`,
    restore: `mkdir restored; ${restic} dump latest stdin | mbstream -x -C restored
      mariadb-backup --prepare --target-dir=restored 2>&1; chown -R mysql restored
      ${briefly(
        'mariadbd --no-defaults --user=mysql --datadir=$root/restored --socket=$root/restored/socket --skip-networking',
        'mariadb-admin --no-defaults -S $root/restored/socket ping',
        'TERM',
      )}`,
    load: `count() { ${mariadb} -e "SHOW GLOBAL STATUS LIKE 'Binlog_commits'" | cut -f 2; }; before=$(count)
      for client in 1 2 3 4; do yes "INSERT INTO shop.orders (note) VALUES (UUID());" | timeout $seconds ${mariadb} & done; wait
      echo $(( ($(count) - before) / seconds ))`,
  },
  redis: {
    target: (root) => ({ kind: 'redis', parameters: { config: `${root}/redis.conf` } }),
    create: `install -d -o redis redis
      printf '%s\\n' 'port 0' "unixsocket $root/redis/socket" "dir $root/redis" 'appendonly yes' 'save ""' 'daemonize yes' "pidfile $root/redis/pid" >redis.conf
      setpriv --reuid redis --regid redis --init-groups redis-server redis.conf
      timeout 30 sh -c 'until ${redis} PING 2>&1; do sleep 0.1; done'
      rewritten() { while ${redis} INFO | grep -q '^aof_rewrite_\\(in_progress\\|scheduled\\):1'; do sleep 0.1; done; }
      ${text('${megabytes}MB')} | awk '{ print "SET key" NR, $0 }' | ${redis} --pipe
      rewritten; ${redis} BGREWRITEAOF; rewritten`,
    stop: `${redis} SHUTDOWN`,
    initialize,
    backUp: `cd redis; ${restic} backup appendonlydir`,
    restore: `${restic} restore latest --target restored
      ${briefly(
        'redis-server --port 0 --dir restored --unixsocket $root/restored/socket --appendonly yes --save ""',
        'redis-cli -s restored/socket INFO | grep ^loading:0',
        'TERM',
      )}`,
    load: `count() { ${redis} INFO | tr -d '\\r' | sed -n 's/^total_commands_processed://p'; }; before=$(count)
      timeout $seconds redis-benchmark -s redis/socket -q -l -c 4 -r 100000 -t set >/dev/null || true
      echo $(( ($(count) - before) / seconds ))`,
  },
};
