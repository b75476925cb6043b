/** Uploads, full backups, expiry and restores for one service, in the same way for every kind of data. */
import { randomBytes } from 'node:crypto';
import { chmodSync, mkdirSync } from 'node:fs';
import type { BackupReport } from '@systole/cib';
import { defined, SystoleError } from '@systole/kernel';
import type { BackupTarget } from '@systole/procedures/backup-task';
import {
  backupsOf,
  beginsGeneration,
  type Catalog,
  type Continuation,
  continuationOf,
  expiredBackups,
  headsOf,
  periodsOf,
  planRestore,
  reportOf,
  type RestorePlan,
  type Term,
  termsOf,
  unusedSeries,
} from '@systole/services/backups/catalog';
import { describePeriods, timeId } from '@systole/services/backups/times';
import type { Driver, Log, Uploaded } from './driver.ts';
import type { BackupKey } from './key-file.ts';
import { mayBeDamage, needRoom } from './programs.ts';
import { entryNames, Repository } from './repository.ts';
import { removeTree } from './swap.ts';

/** The entry with the full backup after which the logs were last expired. */
const logsExpired = 'logs-expired';

const newId = (): string => `${timeId(Date.now())}-${randomBytes(2).toString('hex')}`;

/** The copies of `service restore`, and those of the restore tests. Each is open only to the service's user. */
export function copyDirectory(name: string): string {
  const parent = '/var/lib/systole-restore';
  mkdirSync(parent, { recursive: true });
  chmodSync(parent, 0o755);
  return `${parent}/${name}`;
}

async function driverOf(target: BackupTarget, repository: Repository): Promise<Driver> {
  switch (target.kind) {
    case 'files':
      return (await import('./files.ts')).filesDriver(target, repository);
    case 'postgresql':
      return (await import('./postgresql.ts')).postgresqlDriver(target, repository);
    case 'mariadb':
      return await (await import('./mariadb.ts')).mariadbDriver(target, repository);
    case 'redis':
      return await (await import('./redis.ts')).redisDriver(target, repository);
  }
}

export class ServiceBackups {
  readonly driver: Driver;
  readonly #target: BackupTarget;
  readonly #repository: Repository;

  private constructor(target: BackupTarget, repository: Repository, driver: Driver) {
    this.driver = driver;
    this.#target = target;
    this.#repository = repository;
  }

  static async open(target: BackupTarget, key: BackupKey): Promise<ServiceBackups> {
    const repository = await Repository.open(target.location, key, target.service);
    return new ServiceBackups(target, repository, await driverOf(target, repository));
  }

  /** Undefined after a gap. */
  async #extend(
    catalog: Catalog,
    log: Log<unknown>,
    continued: Continuation<unknown> | undefined,
  ): Promise<Term | undefined> {
    const { series = newId(), number = 0, lineage, details } = continued?.head ?? {};
    const isOwn = lineage === log.lineage;
    const save = async (uploaded: Uploaded<unknown>): Promise<Term> => {
      const term = { series, number: isOwn ? number : number + 1, lineage: log.lineage, ...uploaded };
      await this.#repository.put(entryNames.term(term), term);
      return term;
    };
    const uploaded = await log.upload({
      series,
      continued,
      own: isOwn ? details : undefined,
      backups: backupsOf(catalog, series),
      save: async (part) => void (await save(part)),
    });
    return uploaded === 'gap' ? undefined : await save(uploaded);
  }

  /** Uploads the changes since the last call, on any node. Only one call may run at a time. */
  async archive(): Promise<BackupReport> {
    const catalog = await this.#repository.catalog();
    // The directories above the tools' own must be open to their users.
    if (catalog.terms.length === 0) await this.#repository.put('kind', this.#target.kind);
    const log = await this.driver.openLog();
    const continued = continuationOf(catalog, log);
    const term =
      (continued && (await this.#extend(catalog, log, continued))) ?? (await this.#extend(catalog, log, undefined));
    if (term === undefined)
      throw new SystoleError('failed', 'the server deletes its log faster than it can be uploaded');
    const others = catalog.terms.filter((one) => entryNames.term(one) !== entryNames.term(term));
    const after = { ...catalog, terms: [...others, term] };
    await this.#expireLogs(after, term);
    const report = reportOf(after, term, this.#target.location);
    if (this.#target.kind !== 'files') return report;
    // Files have no log, so nothing later than their last backup can be restored.
    const { lastBackupAt = 0 } = report;
    return {
      ...report,
      periods: report.periods.map(({ from, to }) => ({
        from: Math.min(from, lastBackupAt),
        to: Math.min(to, lastBackupAt),
      })),
    };
  }

  /** Runs once after each full backup. The uploads do it, because they own the terms. */
  async #expireLogs(catalog: Catalog, current: Term): Promise<void> {
    const [repository, now] = [this.#repository, Date.now()];
    const latest = backupsOf(catalog, current.series).at(-1)?.id;
    if (this.driver.trimTerms === undefined || latest === undefined || (await repository.get(logsExpired)) === latest)
      return;
    // A failure is reported once, and must not hold up the next uploads.
    await repository.put(logsExpired, latest);
    const terms = this.driver.trimTerms(catalog, now);
    for (const term of terms) await repository.put(entryNames.term(term), term);
    await this.driver.expireLogs?.(terms, now);
  }

  /** The backup can be restored after the next `archive`. */
  async takeBackup(): Promise<void> {
    const log = await this.driver.openLog();
    const catalog = await this.#repository.catalog();
    const series = continuationOf(catalog, log)?.head.series;
    if (series === undefined) throw new SystoleError('failed', 'the log of this server has not been uploaded yet');
    const taken = await this.driver.takeBackup(series, backupsOf(catalog, series).at(-1));
    const backup = { ...taken, id: newId(), series, time: Date.now(), ...defined({ generation: catalog.generation }) };
    await this.#repository.put(entryNames.backup(backup), backup);
    await this.expire(series, Date.now());
  }

  /** A backup leaves the catalog before its data is deleted. */
  async expire(current: string, now: number): Promise<void> {
    const repository = this.#repository;
    const before = await repository.catalog();
    const expired = expiredBackups(before, now, this.#target.keepMs);
    for (const backup of expired) {
      await repository.remove(entryNames.backup(backup));
      await repository.remove(entryNames.test(backup.id));
    }
    const kept = { ...before, backups: before.backups.filter((one) => !expired.includes(one)) };
    const removed = unusedSeries(kept, current).filter((series) => series !== headsOf(kept)[0]?.series);
    await this.driver.expireBackups(
      { ...kept, terms: kept.terms.filter(({ series }) => !removed.includes(series)) },
      removed,
      now,
    );
    for (const series of removed) {
      for (const term of termsOf(kept, series)) await repository.remove(entryNames.term(term));
      await repository.remove(entryNames.closed(series));
    }
  }

  /** @throws SystoleError `refused` if the backups do not cover that time. */
  async plan(at: number | undefined, timeZone = 'UTC'): Promise<RestorePlan> {
    const catalog = await this.#repository.catalog();
    const [{ service, location }, plan] = [this.#target, planRestore(catalog, at)];
    if (plan !== undefined) return plan;
    const periods = periodsOf(catalog).map(({ from, to }) => ({
      from: Math.ceil(from / 1000),
      to: Math.floor(to / 1000),
    }));
    throw new SystoleError(
      'refused',
      periods.length === 0
        ? `${location} has no complete backup of ${service}`
        : `${service} can be restored only to a time ${describePeriods(periods, timeZone)} (${timeZone})`,
    );
  }

  /** Returns the time of the restored data. A failure leaves nothing behind. */
  async restore(plan: RestorePlan, directory: string): Promise<number> {
    needRoom(directory, plan.backup.bytes);
    try {
      return await this.driver.restore(plan, directory);
    } catch (error) {
      await removeTree(directory);
      throw error;
    }
  }

  async #noteDamage({ backup }: RestorePlan): Promise<void> {
    if (beginsGeneration(await this.#repository.catalog(), backup, Date.now()))
      await this.#repository.beginGeneration();
  }

  /** Restores the latest state in this directory, reads it, and deletes it. After a failure, the reports ask for a new full backup. */
  async test(directory: string): Promise<void> {
    const plan = await this.plan(undefined);
    try {
      await this.restore(plan, directory);
      await this.driver.check(directory);
    } catch (error) {
      // If the location is unreachable, the test has already said so.
      if (mayBeDamage(error)) await Promise.allSettled([this.#noteDamage(plan)]);
      throw error;
    } finally {
      await removeTree(directory);
    }
    await this.#repository.put(entryNames.test(plan.backup.id), { backup: plan.backup.id, time: Date.now() });
  }

  /** The restored data begins a new series, so the time before the restore can still be restored. */
  async install(id: string): Promise<void> {
    const { kind } = this.#target;
    const heads = kind === 'files' || kind === 'redis' ? [] : headsOf(await this.#repository.catalog());
    for (const { series } of heads) await this.#repository.put(entryNames.closed(series), series);
    await this.driver.install(id);
  }
}
