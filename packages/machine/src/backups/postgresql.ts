/** Backs up and restores PostgreSQL with pgBackRest. */
import { existsSync, globSync, lstatSync, readlinkSync, realpathSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { sh, SystoleError } from '@systole/kernel';
import { readIfPresent } from '@systole/linux/system/optional-file';
import { backupSlotName, type BackupTarget } from '@systole/procedures/backup-task';
import { backupsOf, headsOf, type RestorePlan } from '@systole/services/backups/catalog';
import { isRunning, type LocalServer, serverOf, stop } from '../postgresql/local-server.ts';
import type { Driver } from './driver.ts';
import { backupsIn, pgbackrest, pgbackrestDirectory, pgbackrestVariables } from './pgbackrest.ts';
import { currentLineage, dropSlot, formatLsn, type Marker, openWal, parseLsn, retainWal } from './postgresql-wal.ts';
import { needRoom, run, type RunOptions, type Server, startServer } from './programs.ts';
import type { Repository } from './repository.ts';
import { asidePrefixes, flushTree, mountsBelow, newDirectory, removeTree, swap, swapOf } from './swap.ts';

/** The database keeps most of the processors. */
const processes = `--process-max=${Math.min(4, Math.ceil(availableParallelism() / 2))}`;

/** They override `ALTER SYSTEM`. Without workers, no subscription or scheduled job runs. */
const harmless =
  `listen_addresses= port=5432 ssl=off archive_mode=off hot_standby=off max_worker_processes=0 max_logical_replication_workers=0
  synchronous_standby_names= primary_conninfo= logging_collector=off log_destination=stderr shared_buffers=128MB huge_pages=off
  external_pid_file= recovery_min_apply_delay=0 default_transaction_read_only=off max_wal_size=256MB`.split(/\s+/u);

/** A recovery needs the limits that the primary had. */
async function settingsOf({ bin, owner: user, config }: LocalServer, data: string): Promise<readonly string[]> {
  const control = await run([`${bin}/pg_controldata`, data], { user });
  const limit = (name: string): string => new RegExp(`^${name} setting: +(\\d+)$`, 'mu').exec(control)?.[1] ?? '';
  const libraries = existsSync(config)
    ? await run([`${bin}/postgres`, '-C', 'shared_preload_libraries', '-D', data, '-c', `config_file=${config}`], {
        user,
      })
    : '';
  return [
    `max_connections=${limit('max_connections')}`,
    `max_prepared_transactions=${limit('max_prepared_xacts')}`,
    `max_locks_per_transaction=${limit('max_locks_per_xact')}`,
    `shared_preload_libraries=${libraries.trim()}`,
  ];
}

/** The server has its socket, its log and its data in the directory. */
async function startCopy(
  server: LocalServer,
  directory: string,
  more: readonly string[],
  options: RunOptions,
): Promise<Server> {
  const [data, user] = [`${directory}/data`, server.owner];
  await run(['sh', '-ec', ': >empty.conf; echo "local all all trust" >hba.conf'], { user, cwd: directory });
  const files = [
    `config_file=${directory}/empty.conf`,
    `ident_file=${directory}/empty.conf`,
    `hba_file=${directory}/hba.conf`,
  ];
  const settings = [
    ...harmless,
    ...files,
    ...(await settingsOf(server, data)),
    `unix_socket_directories=${directory}`,
    ...more,
  ];
  return await startServer([`${server.bin}/postgres`, '-D', data, ...settings.flatMap((one) => ['-c', one])], {
    ...options,
    user,
    log: `${directory}/server.log`,
    stopSignal: 'SIGINT',
    isReady: () =>
      !existsSync(`${data}/recovery.signal`) &&
      readIfPresent(`${data}/postmaster.pid`)?.split('\n')[7]?.trim() === 'ready',
  });
}

/** A recovery that cannot reach its target fails, so a missing segment never goes unnoticed. */
function targetOf({ backup, head: { details: marker }, at = Infinity }: RestorePlan<Marker>): readonly string[] {
  if (at >= marker.time) return [`recovery_target_lsn=${formatLsn(Math.max(marker.position, backup.position))}`];
  return [
    `recovery_target_time=${new Date(at).toISOString().replace('T', ' ').replace('Z', '+00')}`,
    'recovery_target_inclusive=off',
  ];
}

async function restore(
  server: LocalServer,
  repository: Repository,
  plan: RestorePlan<Marker>,
  directory: string,
): Promise<number> {
  const { backup, head, at } = plan;
  const [data, user] = [`${directory}/data`, server.owner];
  await newDirectory(directory, user);
  const tool = pgbackrest(repository, server, backup.series, data);
  await tool('restore', processes, `--set=${backup.snapshot}`, `--tablespace-map-all=${directory}/tablespaces`);
  const recovery = [
    'restore_command=pgbackrest --no-config archive-get %f "%p"',
    `recovery_target_timeline=${head.details.timeline}`,
    'recovery_target_action=promote',
    ...targetOf(plan),
  ];
  // Replay would write to the directory of a tablespace that was created after the backup, which is the live server's.
  const hidden = globSync(`${server.data}/pg_tblspc/*`)
    .filter(existsSync)
    .map((link) => realpathSync(link));
  const recovered = await startCopy(server, directory, recovery, {
    env: pgbackrestVariables(repository, backup.series, data),
    hidden,
  });
  await recovered[Symbol.asyncDispose]();
  const isOutside = (link: string): boolean =>
    lstatSync(link).isSymbolicLink() && !readlinkSync(link).startsWith(`${directory}/`);
  if (globSync(`${data}/pg_tblspc/*`).some(isOutside))
    throw new SystoleError(
      'refused',
      'a tablespace was created between the full backup and that time; choose an earlier time, or one after the next full backup',
    );
  await run(
    ['sed', '-i', '-E', '/^(restore_command|recovery_target|# Recovery settings)/d', `${data}/postgresql.auto.conf`],
    { user },
  );
  return at ?? head.until;
}

/** Dumping a database reads every row. */
async function check(server: LocalServer, directory: string): Promise<void> {
  await using _ = await startCopy(server, directory, [], { isIsolated: true });
  await run([`${server.bin}/pg_dumpall`, '-h', directory, '-U', server.owner, '--no-sync', '-f', '/dev/null'], {
    user: server.owner,
  });
}

export function postgresqlDriver({ parameters }: BackupTarget, repository: Repository): Driver<Marker> {
  const server = serverOf(new Map(Object.entries(parameters)));
  const place = (id: string) => swapOf(server.data, asidePrefixes.postgresql, id);
  const refuseLayout = (what: string): never => {
    throw new SystoleError(
      'refused',
      `--replace does not support ${what}; restore a copy instead, and dump what you need from it`,
    );
  };
  return {
    openLog: () => Promise.resolve(openWal(server, repository)),
    takeBackup: async (series) => {
      const [tool, lineage] = [pgbackrest(repository, server, series), currentLineage(server)];
      // The next upload has the WAL that it needs, and it does not count before that.
      await tool(
        'backup',
        '--type=full',
        '--start-fast',
        '--no-archive-check',
        '--no-expire-auto',
        '--no-resume',
        processes,
      );
      const info = (await backupsIn(tool)).at(-1);
      if (info === undefined) throw new SystoleError('failed', 'pgBackRest does not list its new backup');
      return { snapshot: info.label, bytes: info.info.size, position: parseLsn(info.lsn.stop), details: { lineage } };
    },
    expireBackups: async (catalog, removed) => {
      for (const series of removed)
        for (const part of ['archive', 'backup'])
          await repository.store.removeTree(`${pgbackrestDirectory(repository)}/${part}/${series}`);
      for (const { series } of headsOf(catalog)) {
        const [oldest, tool] = [backupsOf(catalog, series)[0], pgbackrest(repository, server, series)];
        const labels = (await backupsIn(tool)).map(({ label }) => label);
        const index = labels.indexOf(oldest?.snapshot ?? '');
        if (index > 0) await tool('expire', `--repo1-retention-full=${labels.length - index}`);
      }
    },
    restore: (plan, directory) => restore(server, repository, plan, directory),
    check: (directory) => check(server, directory),
    serve: async (directory) => {
      (await startCopy(server, directory, [], { isIsolated: true, isDetached: true })).release();
      return sh`psql -h ${directory} -U ${server.owner}`;
    },
    stopServing: (directory) => Promise.resolve(stop({ ...server, data: `${directory}/data` })),
    stage: async (plan, id) => {
      const [aside, wal] = [await place(id), lstatSync(`${server.data}/pg_wal`, { throwIfNoEntry: false })];
      if (wal?.isSymbolicLink() === true || (await mountsBelow(aside)).length > 0)
        refuseLayout('a separate WAL directory');
      if (globSync(`${server.data}/pg_tblspc/*`).length > 0) refuseLayout('tablespaces');
      needRoom(aside.staged, plan.backup.bytes);
      const time = await restore(server, repository, plan, aside.staged);
      if (globSync(`${aside.staged}/data/pg_tblspc/*`).length > 0) refuseLayout('tablespaces');
      await flushTree(aside.staged);
      return time;
    },
    unstage: async (id) => await removeTree((await place(id)).staged),
    install: async (id) => {
      if (isRunning(server)) throw new SystoleError('refused', 'PostgreSQL is still running');
      const aside = await place(id);
      await swap(aside, `${aside.staged}/data`);
    },
  };
}

/** Needs no location, so it works while that is unreachable. */
export const retainPostgresqlLog = ({ parameters }: BackupTarget, position: number | undefined): void =>
  retainWal(serverOf(new Map(Object.entries(parameters))), position);

/** A server that later runs outside the cluster would keep its WAL without any limit. */
export async function releasePostgresqlLog({ parameters }: Pick<BackupTarget, 'parameters'>): Promise<void> {
  const server = serverOf(new Map(Object.entries(parameters)));
  if (isRunning(server)) dropSlot(server);
  else await run(['rm', '-rf', `${server.data}/pg_replslot/${backupSlotName}`], { user: server.owner });
}
