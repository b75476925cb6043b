/**
 * Backs up Redis's append-only files with restic. Redis deletes its history whenever it rewrites them, so each upload is a complete state
 * that can be restored. restic stores only what has changed.
 */
import { existsSync, statfsSync } from 'node:fs';
import { basename } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { sh, SystoleError } from '@systole/kernel';
import type { BackupTarget } from '@systole/procedures/backup-task';
import { connect, type Endpoint, type Reply } from '@systole/ra/redis/connection';
import { parseInfo } from '@systole/ra/redis/info';
import { readConfiguration, readSettings } from '@systole/ra/redis/settings';
import type { RestorePlan } from '@systole/services/backups/catalog';
import type { Driver } from './driver.ts';
import { needRoom, run, type RunOptions, type Server, startServer } from './programs.ts';
import type { Repository } from './repository.ts';
import { Restic, type Snapshot } from './restic.ts';
import { flushTree, newDirectory, removeTree } from './swap.ts';

export interface States {
  /** Oldest first. */
  readonly states: readonly { readonly time: number; readonly snapshot: string }[];
  /** The names and sizes of the files in the last one. */
  readonly listing: string;
}

/** Before this, only the daily backups remain. */
const statesKeptMs = 86_400_000;
const responseMs = 10_000;
const saveMs = 3_600_000;
const exitPollMs = 100;
/** The running server needs room for its own rewrites beside an uncompressed snapshot. */
const roomFactor = 4;

async function send(endpoint: Endpoint, command: readonly string[], timeoutMs = responseMs): Promise<Reply> {
  const connection = connect(endpoint, new AbortController().signal);
  return await connection.send(command, timeoutMs).finally(connection.close);
}

/** Hard links keep the files through a rewrite. If one ends during the linking, the manifest differs, and the links are made again. */
const linkScript = `links=$0 directory=$1 file=$2
for attempt in 1 2 3; do
  rm -rf "$links"; mkdir -m 700 "$links"
  if [ -d "$directory" ]; then
    manifest=$(cat "$directory/\${file##*/}.manifest")
    cp -al "$directory" "$links/appendonlydir" && [ "$manifest" = "$(cat "$directory/\${file##*/}.manifest")" ] || continue
    rm -f "$links"/appendonlydir/temp-*
  else
    ln "$file" "$links"
  fi
  exec find "$links" -type f -printf '%P %i %s\\n'
done
echo 'Error: the append-only files keep being rewritten' >&2; exit 1`;

export async function redisDriver({ parameters }: BackupTarget, repository: Repository): Promise<Driver<States>> {
  const settings = await readSettings(parameters);
  const { user, directory: home, aofDirectory, aofFile, snapshotFile, program, commands } = settings;
  const [data, logs] = [new Restic(repository, 'data'), new Restic(repository, 'logs')];
  const stagedOf = (id: string): string => `${home}/systole-restoring-${id}`;
  const anonymous = { username: '', password: '' };
  const endpointOf = (directory: string): Endpoint => ({
    host: '',
    port: 0,
    socket: `${directory}/socket`,
    login: anonymous,
    ownLogin: undefined,
    replicationLogin: anonymous,
    commands,
  });

  /** `save` gets the directory with the links, and their listing. */
  async function withLinks<Result>(
    name: string,
    save: (links: string, listing: string) => Promise<Result>,
  ): Promise<Result> {
    const { type, text } = await send(settings, ['INFO']);
    const info = type === 'answer' ? parseInfo(text, settings.port) : undefined;
    if (info === undefined || !/^role:master\r?$/mu.test(text))
      throw new SystoleError('failed', 'the server is not a primary that responds');
    const isFirstRewrite = info.aof.isRewriting && !existsSync(settings.manifest) && !existsSync(aofFile);
    if (!info.aof.isEnabled || info.aof.hasWriteError || isFirstRewrite)
      throw new SystoleError('failed', 'the server has no complete append-only file');
    const links = `${home}/systole-uploading-${name}`;
    try {
      return await save(links, await run(['sh', '-ec', linkScript, links, aofDirectory, aofFile], { user }));
    } finally {
      await removeTree(links);
    }
  }

  const saveTo = (restic: Restic, links: string, parent?: string): Promise<Snapshot> =>
    restic.saveFiles(['.'], links, ['--ignore-inode'], parent);

  /** It has only the settings that the data depends on. */
  async function startCopy(directory: string, more: readonly string[], options: RunOptions = {}): Promise<Server> {
    const { files } = await readConfiguration(settings.config);
    const needed = [...files.values()].flatMap(
      (text) => text.match(/^[ \t]*(?:databases|loadmodule|rename-command)[ \t].*$/gimu) ?? [],
    );
    await run(['sh', '-ec', 'umask 077; cat >server.conf'], { user, cwd: directory, input: `${needed.join('\n')}\n` });
    const own = [
      '--dir',
      directory,
      '--port',
      '0',
      '--unixsocket',
      `${directory}/socket`,
      '--pidfile',
      `${directory}/pid`,
      '--save',
      '',
    ];
    return await startServer([program, `${directory}/server.conf`, ...own, ...more], {
      ...options,
      user,
      isIsolated: true,
      log: `${directory}/server.log`,
      stopSignal: 'SIGTERM',
      isReady: async () => /^loading:0\r?$/mu.test((await send(endpointOf(directory), ['INFO'])).text),
    });
  }

  /** Compressing the snapshot takes longer than the rest of a restore. Without it, the file is about as large as the data in memory. */
  async function skipCompressionIfRoom(directory: string): Promise<void> {
    const [, bytes = Infinity] = /^used_memory:(\d+)/mu.exec((await send(endpointOf(directory), ['INFO'])).text) ?? [];
    const { bavail, bsize } = statfsSync(directory);
    // A server that refuses the setting is only slower.
    if (bavail * bsize > roomFactor * Number(bytes))
      await send(endpointOf(directory), ['CONFIG', 'SET', 'rdbcompression', 'no']);
  }

  /** The result is a snapshot file. */
  async function restore({ backup, terms, at = Infinity }: RestorePlan<States>, directory: string): Promise<number> {
    const state = terms
      .flatMap(({ details }) => details.states)
      .findLast(({ time }) => time <= at && time > Number(backup.details['startedAt']));
    await newDirectory(directory);
    await (state === undefined ? data : logs).restore((state ?? backup).snapshot, directory);
    // Without its files, the server would start empty.
    const log = ['appendonlydir', basename(aofFile)].find((name) => existsSync(`${directory}/${name}`));
    if (log === undefined)
      throw new SystoleError('failed', `the backup has no append-only file named ${basename(aofFile)}`);
    await run(['chown', '-hR', user, directory]);
    {
      await using _ = await startCopy(directory, ['--appendonly', 'yes', '--appendfilename', basename(aofFile)]);
      await skipCompressionIfRoom(directory);
      const { type, text } = await send(endpointOf(directory), ['SAVE'], saveMs);
      if (type !== 'answer')
        throw new SystoleError('failed', `the restored server cannot save its data: ${text || 'no response'}`);
    }
    await removeTree(`${directory}/${log}`);
    return (state ?? backup).time;
  }

  return {
    // Every state is complete, so a failover leaves no gap.
    openLog: () =>
      Promise.resolve({
        lineage: 'redis',
        ends: { redis: 0 },
        upload: async ({ own = { states: [], listing: '' } }) => {
          const until = Date.now();
          return await withLinks('changes', async (links, listing) => {
            if (listing === own.listing) return { position: 0, until, details: own };
            const { id: snapshot } = await saveTo(logs, links, own.states.at(-1)?.snapshot);
            // restic has read the files as they were at some time until now.
            const time = Date.now();
            return { position: 0, until: time, details: { states: [...own.states, { time, snapshot }], listing } };
          });
        },
      }),
    takeBackup: async () => {
      // An upload that ends during the backup may have later writes.
      const startedAt = String(Date.now());
      const { id: snapshot, bytes } = await withLinks('full', (links) => saveTo(data, links));
      return { snapshot, bytes, position: 0, details: { startedAt } };
    },
    expireBackups: ({ backups }, _, now) =>
      data.keepOnly(
        backups.map(({ snapshot }) => snapshot),
        now,
      ),
    trimTerms: ({ terms }, now) =>
      terms.map((term) => {
        const states = term.details.states.filter(
          ({ time }, index, all) => time > now - statesKeptMs || index === all.length - 1,
        );
        return { ...term, details: { ...term.details, states } };
      }),
    expireLogs: (terms, now) =>
      logs.keepOnly(
        terms.flatMap(({ details }) => details.states.map(({ snapshot }) => snapshot)),
        now,
      ),
    restore,
    // The restore has loaded every key.
    check: () => Promise.resolve(),
    serve: async (directory) => {
      (await startCopy(directory, [], { isDetached: true })).release();
      return sh`${basename(program).replace(/server$/u, 'cli')} -s ${`${directory}/socket`}`;
    },
    stopServing: async (directory) => {
      if ((await send(endpointOf(directory), ['SHUTDOWN', 'NOSAVE'])).type !== 'closed') return;
      while (existsSync(`${directory}/pid`)) await sleep(exitPollMs);
    },
    stage: async (plan, id) => {
      needRoom(home, plan.backup.bytes);
      const time = await restore(plan, stagedOf(id));
      await flushTree(stagedOf(id));
      return time;
    },
    unstage: (id) => removeTree(stagedOf(id)),
    // Without an append-only file, the agent loads the snapshot.
    install: async (id) => {
      if ((await send(settings, ['PING'])).type !== 'silent')
        throw new SystoleError('refused', 'Redis is still running');
      const script = `staged=$0/dump.rdb kept=$1 snapshot=$2; shift
        if [ -e "$staged" ]; then
          mkdir -p "$kept"
          for path; do [ ! -e "$path" ] || mv "$path" "$kept"; done
          sync "$kept" .; mv "$staged" "$snapshot"; sync .
        fi
        [ -d "$kept" ]`;
      await run(['sh', '-ec', script, stagedOf(id), `systole-kept-${id}`, snapshotFile, aofDirectory, aofFile], {
        user,
        cwd: home,
      });
      await removeTree(stagedOf(id));
    },
  };
}
