/** The file of `systole backup` in a location, encrypted by restic. */
import { mkdtempDisposableSync, readFileSync } from 'node:fs';
import { SystoleError } from '@systole/kernel';
import type { BackupTaskInputs } from '@systole/procedures/backup-task';
import { headsOf } from '@systole/services/backups/catalog';
import { timeId } from '@systole/services/backups/times';
import type { BackupKey } from './key-file.ts';
import { mayBeDamage, run } from './programs.ts';
import { entryNames, Repository } from './repository.ts';
import { Restic } from './restic.ts';

const fileName = 'cluster.backup';
/** The file has the cluster's secrets, so it is not written to a disk. */
const scratchPrefix = '/run/systole-backup-';

export async function saveCluster(
  { location, keepMs, shell }: BackupTaskInputs['backup-cluster'],
  key: BackupKey,
): Promise<void> {
  const repository = await Repository.open(location, key);
  const { backups } = await repository.catalog();
  // restic would create the location's own directory, and close it to PostgreSQL's user.
  if (backups.length === 0) await repository.put('kind', 'cluster');
  const restic = new Restic(repository, 'data');
  using scratch = mkdtempDisposableSync(scratchPrefix);
  await run([...shell, 'backup', `${scratch.path}/${fileName}`]);
  const [{ id: snapshot, bytes }, time] = [await restic.saveFiles([fileName], scratch.path), Date.now()];
  const backup = { id: timeId(time), series: '', time, position: 0, bytes, snapshot, details: {} };
  await repository.put(entryNames.backup(backup), backup);
  const expired = backups.filter((one) => one.time < time - keepMs);
  for (const one of expired) await repository.remove(entryNames.backup(one));
  if (expired.length > 0)
    await restic.keepOnly(
      [backup, ...backups.filter((one) => !expired.includes(one))].map((one) => one.snapshot),
      time,
    );
}

/** Returns the latest file. @throws SystoleError if there is none. */
export async function loadCluster(location: string, key: BackupKey): Promise<Uint8Array> {
  const repository = await Repository.open(location, key);
  const [latest] = (await repository.catalog()).backups.toSorted((a, b) => b.time - a.time);
  if (latest === undefined) throw new SystoleError('notFound', `${location} has no backup of a cluster`);
  using scratch = mkdtempDisposableSync(scratchPrefix);
  await new Restic(repository, 'data').restore(latest.snapshot, scratch.path);
  return readFileSync(`${scratch.path}/${fileName}`);
}

/**
 * A disaster recovery needs this file too. That there is none yet is reported by its uploads.
 *
 * @throws SystoleError if it is unreadable. It is then saved again, in a new generation.
 */
export async function testCluster(
  input: Omit<BackupTaskInputs['backup-cluster'], 'keepMs'>,
  key: BackupKey,
): Promise<void> {
  const saveAgain = async (): Promise<void> => {
    await (await Repository.open(input.location, key)).beginGeneration();
    // Expiry is left to the DC, which knows the periods of all services.
    await saveCluster({ ...input, keepMs: Infinity }, key);
  };
  await loadCluster(input.location, key).catch(async (error: unknown) => {
    if (error instanceof SystoleError && error.code === 'notFound') return;
    const [saved] = await Promise.allSettled(mayBeDamage(error) ? [saveAgain()] : []);
    const note = saved?.status === 'fulfilled' ? ', which has now been saved again' : '';
    throw new SystoleError('failed', `cannot restore the cluster's configuration${note}: ${(error as Error).message}`);
  });
}

/** When a cluster has last written there for this service, in Unix milliseconds. It does so twice a minute. */
export async function lastUpload(location: string, key: BackupKey, service: string): Promise<number> {
  return headsOf(await (await Repository.open(location, key, service)).catalog())[0]?.until ?? 0;
}
