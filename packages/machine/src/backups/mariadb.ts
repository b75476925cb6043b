/** Backs up MariaDB with mariadb-backup and restic, and restores it on a temporary server. */
import { randomBytes } from 'node:crypto';
import { existsSync, mkdtempDisposableSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { sh, SystoleError } from '@systole/kernel';
import type { BackupTarget } from '@systole/procedures/backup-task';
import { formatGtids, sequenceIn } from '@systole/ra/mariadb/gtid';
import { printOptions, readOptions } from '@systole/ra/mariadb/options';
import { layoutOf, readSettings } from '@systole/ra/mariadb/settings';
import { isListening } from '@systole/ra/mariadb/socket';
import type { RestorePlan } from '@systole/services/backups/catalog';
import { MariadbClient } from '../databases/mariadb-client.ts';
import { scratchOptions } from '../databases/mariadb-scratch.ts';
import type { Driver } from './driver.ts';
import {
  applyLogs,
  type BinaryLogs,
  fetchLogs,
  openBinaryLog,
  positionOf,
  withoutExpiredLogs,
} from './mariadb-binlog.ts';
import { needRoom, pipe, run, type RunOptions, type Server, start, type Started, startServer } from './programs.ts';
import type { Repository } from './repository.ts';
import { Restic } from './restic.ts';
import { flushTree, newDirectory, removeTree } from './swap.ts';

const streamName = 'backup.mbstream';
const stallCheckMs = 500;
const exitPollMs = 100;
const account = 'systole_restore';

/** It has no binary log, replication or events. It must accept whatever the primary has accepted. */
const harmless =
  `--skip-networking --skip-log-bin --skip-slave-start --event-scheduler=OFF --read-only=OFF --skip-log-error --max-allowed-packet=1G
  --innodb-buffer-pool-size=128M --innodb-log-file-size=96M --innodb-flush-log-at-trx-commit=0 --loose-skip-require-secure-transport`.split(
    /\s+/u,
  );

/** The backup blocks commits at its end. If the location is slow just then, the backup is abandoned. */
export function guarded(backup: Started, client: Pick<MariadbClient, 'query'>): Started {
  const { stdout } = backup.child;
  let wasStalled = false;
  const abandoned = Promise.withResolvers<void>();
  const isBlocking = (): boolean =>
    client.query(`SELECT 1 FROM information_schema.processlist WHERE state = 'Waiting for backup lock'`).length > 0;
  const timer = setInterval(() => {
    try {
      if (wasStalled && stdout.isPaused() && isBlocking())
        abandoned.reject(
          new SystoleError('failed', 'the backup was abandoned, because commits were waiting for the location'),
        );
    } catch (error) {
      abandoned.reject(error);
    }
    wasStalled = stdout.isPaused();
  }, stallCheckMs);
  return { ...backup, done: Promise.race([backup.done, abandoned.promise]).finally(() => clearInterval(timer)) };
}

export async function mariadbDriver({ parameters }: BackupTarget, repository: Repository): Promise<Driver<BinaryLogs>> {
  const settings = readSettings(parameters);
  const layout = layoutOf(await readOptions(run, settings));
  const [{ user }, { work }] = [settings, layout];
  const client = new MariadbClient(settings, layout);
  const [data, logs] = [new Restic(repository, 'data'), new Restic(repository, 'logs')];
  const loginOf = (directory: string): string => `--defaults-file=${directory}/client.cnf`;
  const socketOf = (directory: string): string => `${directory}/tmp/socket`;
  const stagedOf = (id: string): string => `${work}/restoring-${id}`;
  const write = (path: string, input: string): Promise<string> =>
    run(['sh', '-ec', 'umask 077; cat >"$0"', path], { user, input });

  /** The passwords in the data are those of its time, so the server gets an account of its own. */
  async function startCopy(directory: string, options: RunOptions = {}): Promise<Server> {
    const password = `Aa1-${randomBytes(18).toString('base64url')}`;
    await write(
      `${directory}/server.cnf`,
      scratchOptions(await printOptions(run, settings), layout.directory, directory),
    );
    await write(
      `${directory}/client.cnf`,
      `[client]\nuser=${account}\npassword=${password}\nsocket=${socketOf(directory)}\nloose-skip-ssl\n`,
    );
    await write(
      `${directory}/init.sql`,
      `CREATE OR REPLACE USER ${account}@localhost IDENTIFIED BY '${password}';\nGRANT ALL ON *.* TO ${account}@localhost WITH GRANT OPTION;\n`,
    );
    const layoutOptions = await run(
      ['sed', '-nE', 's/^(innodb_(data_file_path|undo_tablespaces|page_size)=)/--\\1/p', `${directory}/backup-my.cnf`],
      { user },
    );
    const own = [`--init-file=${directory}/init.sql`, ...layoutOptions.split('\n').filter(Boolean)];
    return await startServer(['mariadbd', `--defaults-file=${directory}/server.cnf`, ...harmless, ...own], {
      ...options,
      user,
      isIsolated: true,
      log: `${directory}/server.log`,
      stopSignal: 'SIGTERM',
      isReady: async () => (await isListening(socketOf(directory))) && (await isResponding(directory)),
    });
  }

  const execute = (directory: string, input: string): Promise<string> =>
    run(['mariadb', loginOf(directory)], { user, input });

  const isResponding = (directory: string): Promise<boolean> =>
    run(['mariadb-admin', loginOf(directory), 'ping'], { user }).then(
      () => true,
      () => false,
    );

  async function restore(plan: RestorePlan<BinaryLogs>, directory: string): Promise<number> {
    await newDirectory(directory, user);
    await run(['mkdir', '-m', '700', 'data', 'tmp'], { user, cwd: directory });
    const replays = await fetchLogs(logs, plan, `${directory}/logs`);
    await pipe(
      data.readStream(plan.backup.snapshot, streamName),
      start(['mbstream', '-x', '-C', `${directory}/data`], { user }),
    );
    await run(
      [
        'mariadb-backup',
        `--defaults-file=${directory}/data/backup-my.cnf`,
        '--prepare',
        `--target-dir=${directory}/data`,
      ],
      { user },
    );
    await run(['sh', '-ec', 'mv data/backup-my.cnf .; rm -rf data/.systole data/xtrabackup_* data/mariadb_backup_*'], {
      user,
      cwd: directory,
    });
    await using _ = await startCopy(directory);
    for (const replay of replays)
      await applyLogs(
        replay,
        start(['mariadb', loginOf(directory), '--binary-mode', '--max-allowed-packet=1G'], { user }),
      );
    await execute(directory, `DROP USER ${account}@localhost`);
    await removeTree(`${directory}/logs`);
    return plan.at ?? plan.head.until;
  }

  return {
    openLog: () => Promise.resolve(openBinaryLog({ client, restic: logs, directory: layout.directory })),
    takeBackup: async () => {
      const [lineage = ''] = client.query('SELECT @@server_id');
      using scratch = mkdtempDisposableSync(`${work}/backup-`);
      await run(['chown', user, scratch.path]);
      const login = `--defaults-${settings.config === undefined ? 'extra-' : ''}file=${work}/client.cnf`;
      const argv = [
        'mariadb-backup',
        login,
        '--backup',
        '--stream=mbstream',
        `--target-dir=${scratch.path}`,
        `--extra-lsndir=${scratch.path}`,
      ];
      const { id: snapshot, bytes } = await data.saveStream(streamName, () => guarded(start(argv, { user }), client));
      const info = await run(['sh', '-c', 'cat "$0"/*_info', scratch.path], { user });
      const position = positionOf(/^binlog_pos = .*GTID.*$/mu.exec(info)?.[0].replace(/^.*GTID/u, '') ?? '');
      if (position.length === 0) throw new SystoleError('failed', 'mariadb-backup has not reported its GTID position');
      return { snapshot, bytes, position: sequenceIn(position, 0), details: { lineage, gtids: formatGtids(position) } };
    },
    expireBackups: ({ backups }, _, now) =>
      data.keepOnly(
        backups.map(({ snapshot }) => snapshot),
        now,
      ),
    trimTerms: withoutExpiredLogs,
    expireLogs: (terms, now) =>
      logs.keepOnly(
        terms.flatMap(({ details }) => details.files.map(({ snapshot }) => snapshot)),
        now,
      ),
    restore,
    check: async (directory) => {
      await using _ = await startCopy(directory);
      // Dumping the databases reads every row.
      await run(
        ['mariadb-dump', loginOf(directory), '--all-databases', '--single-transaction', '--result-file=/dev/null'],
        { user },
      );
    },
    serve: async (directory) => {
      (await startCopy(directory, { isDetached: true })).release();
      return sh`mariadb ${loginOf(directory)}`;
    },
    stopServing: async (directory) => {
      if (!(await isListening(socketOf(directory)))) return;
      await execute(directory, 'SHUTDOWN');
      while (existsSync(`${directory}/tmp/pid`)) await sleep(exitPollMs);
    },
    stage: async (plan, id) => {
      needRoom(work, plan.backup.bytes);
      await run(['mkdir', '-p', '-m', '700', work], { user });
      const time = await restore(plan, stagedOf(id));
      await flushTree(stagedOf(id));
      return time;
    },
    unstage: (id) => removeTree(stagedOf(id)),
    // The agent's next start exchanges the data, as it does for a full copy (`files.ts`).
    install: async (id) => {
      if (await isListening(layout.socket)) throw new SystoleError('refused', 'MariaDB is still running');
      const script = `if [ -d "$0/data" ]; then echo "kept-$1" >"$0/data/.target"; sync "$0/data/.target"; mv -T "$0/data" accepted; sync .; fi; [ -d accepted ]`;
      await run(['sh', '-ec', script, stagedOf(id), id], { user, cwd: work });
      await removeTree(stagedOf(id));
    },
  };
}
