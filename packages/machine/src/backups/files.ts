/** Backs up the directories of a service with restic, while the service runs. */
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, realpathSync } from 'node:fs';
import { dirname } from 'node:path';
import { sh, SystoleError } from '@systole/kernel';
import type { BackupTarget } from '@systole/procedures/backup-task';
import type { FullBackup } from '@systole/services/backups/catalog';
import { bootMountsAbove } from '../survey/local-state.ts';
import type { Driver } from './driver.ts';
import { exitStatusOf, needRoom, run, start } from './programs.ts';
import type { Repository } from './repository.ts';
import { Restic } from './restic.ts';
import { needMounts } from './store.ts';
import { asidePrefixes, flushTree, mountsBelow, newDirectory, removeTree, swap, swapOf } from './swap.ts';

/** Each pass reads only the files that have changed, so it is more likely to finish before the next change. */
const passesMax = 5;
/** restic could not read a file, which may just have been deleted. */
const incompleteStatus = 3;
const prefix = asidePrefixes.files;
const excluded = [`${prefix}restoring-*`, `${prefix}before-restore-*`];

const skipping = (patterns: readonly string[]): readonly string[] =>
  patterns.flatMap((pattern) => ['-name', pattern, '-prune', '-o']);

/** A package or a service that starts without its data may create empty directories. */
const hasFiles = async (path: string): Promise<boolean> =>
  (await run([
    'find',
    `${path}/`,
    '-ignore_readdir_race',
    ...skipping([...excluded, 'lost+found']),
    '!',
    '-type',
    'd',
    '-print',
    '-quit',
  ])) !== '';

/** Changes if any file is written, created or removed. Undefined if one has disappeared during the search. */
async function digestOf(paths: readonly string[]): Promise<string | undefined> {
  const { child, done } = start(['find', ...paths, ...skipping(excluded), '-printf', String.raw`%p %i %s %C@\n`]);
  const digest = createHash('sha256');
  for await (const chunk of child.stdout) digest.update(chunk as Buffer);
  const [result] = await Promise.allSettled([done]);
  return result.status === 'fulfilled' ? digest.digest('hex') : undefined;
}

const literal = (path: string): string => path.replaceAll(/[*?[\\]/gu, String.raw`\$&`);

export function filesDriver({ service, paths, mounts }: BackupTarget, repository: Repository): Driver<object> {
  const restic = new Restic(repository, 'data');

  /** restic would save only the link to a directory. */
  async function presentPaths(): Promise<readonly string[]> {
    await needMounts(mounts);
    if (paths.length === 0) throw new SystoleError('failed', `${service} has no directories; set --backup-path`);
    const missing = paths.find((path) => !existsSync(`${path}/`));
    if (missing !== undefined) throw new SystoleError('failed', `${missing} is not a directory`);
    for (const path of paths) await needMounts(await bootMountsAbove(path));
    return paths.map((path) => realpathSync(path));
  }

  /** @throws SystoleError if one has lost all its files. That backup would be the latest, which a disaster recovery restores. */
  async function emptyPaths(previous: FullBackup | undefined): Promise<readonly string[]> {
    const empty: string[] = [];
    for (const path of paths) if (!(await hasFiles(path))) empty.push(path);
    const lost = empty.find((path) => previous?.details[path] !== undefined && previous.empty?.includes(path) !== true);
    if (lost === undefined) return empty;
    throw new SystoleError(
      'failed',
      `${lost} is empty, but had files in the last backup. Mount its disk, or restore it; if it is meant to be empty, run: ${sh`touch ${`${lost}/.keep`}`}`,
    );
  }

  return {
    openLog: async () => {
      await presentPaths();
      const uploaded = { position: 0, until: Date.now(), details: {} };
      return { lineage: 'files', ends: { files: 0 }, upload: () => Promise.resolve(uploaded) };
    },
    // If nothing has changed during a pass, the snapshot is what a crash at that moment would have left.
    takeBackup: async (_, previous) => {
      const real = await presentPaths();
      await emptyPaths(previous);
      const details = Object.fromEntries(paths.map((path, index) => [path, real[index] ?? path]));
      for (let pass = 1; ; pass += 1) {
        const before = await digestOf(real);
        const saved = await restic
          .saveFiles(
            real,
            '/',
            excluded.map((one) => `--exclude=${one}`),
          )
          .catch((error: unknown) => {
            if (exitStatusOf(error) !== incompleteStatus || pass === passesMax) throw error;
          });
        if (saved === undefined) continue;
        const { id: snapshot, bytes } = saved;
        const isConsistent = before !== undefined && before === (await digestOf(real));
        if (!isConsistent && pass < passesMax) continue;
        await presentPaths();
        const empty = await emptyPaths(previous);
        return { snapshot, bytes, position: 0, details, empty, ...(!isConsistent && { isInconsistent: true }) };
      }
    },
    expireBackups: ({ backups }, _, now) =>
      restic.keepOnly(
        backups.map(({ snapshot }) => snapshot),
        now,
      ),
    restore: async ({ backup }, directory) => {
      await newDirectory(directory);
      await restic.restore(backup.snapshot, directory);
      return backup.time;
    },
    // restic verifies the checksum of everything that it restores.
    check: () => Promise.resolve(),
    stage: async ({ backup }, id) => {
      await needMounts(mounts);
      for (const path of paths) {
        const [place, saved] = [await swapOf(path, prefix, id), backup.details[path]];
        const [nested] = await mountsBelow(place);
        if (saved === undefined) throw new SystoleError('refused', `the backup of that time does not have ${path}`);
        if (nested !== undefined)
          throw new SystoleError(
            'refused',
            `${nested} is a mount point below ${path}; restore a copy instead, and move its files`,
          );
        needRoom(place.staged, backup.bytes);
        mkdirSync(dirname(place.staged), { recursive: true });
        await newDirectory(place.staged);
        await restic.restore(backup.snapshot, `${place.staged}/root`, [`--include=${literal(saved)}`]);
        await run(['mv', '-T', `${place.staged}/root${saved}`, `${place.staged}/data`]);
        await flushTree(place.staged);
      }
      return backup.time;
    },
    unstage: async (id) => {
      for (const path of paths) await removeTree((await swapOf(path, prefix, id)).staged);
    },
    install: async (id) => {
      await needMounts(mounts);
      for (const path of paths) {
        const place = await swapOf(path, prefix, id);
        await swap(place, `${place.staged}/data`);
      }
    },
  };
}
