/**
 * The catalog of one service's backups, and the decisions that follow from it. A series is a log without a gap, which may span failovers. A full
 * backup belongs to one series, and can be rolled forward to any later time in it. Times are Unix milliseconds.
 */
import type { BackupReport } from '@systole/cib';
import { byCodeUnit, defined } from '@systole/kernel';

/** It enters the catalog only when it is complete. */
export interface FullBackup {
  readonly id: string;
  readonly series: string;
  /** When it was complete. */
  readonly time: number;
  /** The end of the log that it needs. */
  readonly position: number;
  /** The size of the data. */
  readonly bytes: number;
  /** Its name in the backup tool. */
  readonly snapshot: string;
  readonly details: Readonly<Record<string, string>>;
  readonly isInconsistent?: true;
  /** The directories that had no files. */
  readonly empty?: readonly string[];
  /** The catalog's, when the backup began. */
  readonly generation?: number;
}

/** One primary's part of a series. Only that primary writes it, so one that was deposed cannot overwrite its successor's. */
export interface Term<Details = unknown> {
  readonly series: string;
  /** Counts from 1 in each series. */
  readonly number: number;
  /** Identifies the primary's sequence of writes. */
  readonly lineage: string;
  /** The end of the uploaded log. */
  readonly position: number;
  /** Every commit before this time has been uploaded. */
  readonly until: number;
  readonly details: Details;
}

export interface Catalog<Details = unknown> {
  readonly backups: readonly FullBackup[];
  readonly terms: readonly Term<Details>[];
  /** The series that a restore has ended. */
  readonly closed: readonly string[];
  readonly tests: readonly { readonly backup: string; readonly time: number }[];
  /** The time of the last restore test that may have found damage. What is saved after it shares no data with the earlier backups. */
  readonly generation?: number;
}

/** The writes that a primary has. */
export interface History {
  readonly lineage: string;
  /** Where its own lineage, and each earlier one, ends. */
  readonly ends: Readonly<Record<string, number>>;
}

const byTime = (a: FullBackup, b: FullBackup): number => a.time - b.time || byCodeUnit(a.id, b.id);

export const backupsOf = ({ backups }: Catalog, series: string): readonly FullBackup[] =>
  backups.filter((one) => one.series === series).toSorted(byTime);

/** Oldest first. */
export const termsOf = <Details>({ terms }: Catalog<Details>, series: string): readonly Term<Details>[] =>
  terms
    .filter((one) => one.series === series)
    .toSorted((a, b) => a.number - b.number || a.until - b.until || byCodeUnit(a.lineage, b.lineage));

/** The last term of each series, beginning with the one that was written last. */
export const headsOf = <Details>(catalog: Catalog<Details>): readonly Term<Details>[] =>
  [...new Set(catalog.terms.map(({ series }) => series))]
    .flatMap((series) => termsOf(catalog, series).slice(-1))
    .toSorted((a, b) => b.until - a.until || byCodeUnit(b.series, a.series));

export interface Continuation<Details> {
  readonly head: Term<Details>;
  /** The primary uploads its log from here. Anything that its predecessor has uploaded beyond that was discarded in the failover. */
  readonly from: number;
}

/** Undefined if the primary must begin a new series, because its data does not descend from the latest one and all its full backups. */
export function continuationOf<Details>(
  catalog: Catalog<Details>,
  { lineage, ends }: History,
): Continuation<Details> | undefined {
  // A deposed primary's late upload begins a series, which must not divert its successor from its own.
  const heads = headsOf(catalog).toSorted((a, b) => Number(b.lineage === lineage) - Number(a.lineage === lineage));
  for (const head of heads) {
    const end = ends[head.lineage];
    const isRelated = end !== undefined && (head.lineage !== lineage || end >= head.position);
    if (!isRelated) continue;
    const hasBackups = backupsOf(catalog, head.series).every(
      ({ position, details }) => position <= (ends[details['lineage'] ?? head.lineage] ?? end),
    );
    return hasBackups && !catalog.closed.includes(head.series)
      ? { head, from: Math.min(end, head.position) }
      : undefined;
  }
  return undefined;
}

export interface Period {
  readonly from: number;
  readonly to: number;
}

/** Oldest first. */
export const periodsOf = (catalog: Catalog): readonly Period[] =>
  headsOf(catalog)
    .flatMap(({ series, until }) => {
      const from = backupsOf(catalog, series)[0]?.time ?? Infinity;
      return from <= until ? { from, to: until } : [];
    })
    .toSorted((a, b) => a.from - b.from);

export interface RestorePlan<Details = unknown> {
  readonly backup: FullBackup;
  /** Those of its series, oldest first. */
  readonly terms: readonly Term<Details>[];
  readonly head: Term<Details>;
  /** Undefined for everything that has been uploaded. */
  readonly at: number | undefined;
}

/** Undefined if no period contains that time. */
export function planRestore<Details>(catalog: Catalog<Details>, at?: number): RestorePlan<Details> | undefined {
  for (const head of headsOf(catalog)) {
    const backup = backupsOf(catalog, head.series).findLast(({ time }) => time <= (at ?? head.until));
    if (backup !== undefined && (at ?? 0) <= head.until)
      return { backup, terms: termsOf(catalog, head.series), head, at };
  }
  return undefined;
}

/**
 * The full backups to delete. Everything stays from the oldest of these on: the one that the start of the kept period needs, the latest one
 * that can be restored, and the latest one that has passed a test. A series that ended before the kept period needs none.
 */
export function expiredBackups(catalog: Catalog, now: number, keepMs: number): readonly FullBackup[] {
  const all = catalog.backups.toSorted(byTime);
  const [start, latest] = [now - keepMs, planRestore(catalog)?.backup];
  const needed = [
    planRestore(catalog, start)?.backup,
    latest,
    all.findLast(({ id }) => catalog.tests.some(({ backup }) => backup === id)),
  ];
  const oldest = Math.min(start, ...needed.map((one) => one?.time ?? Infinity));
  return latest === undefined ? [] : all.filter(({ time }) => time < oldest);
}

/** Each generation costs a copy of all the data, and a test may keep failing for another reason. */
const generationMinMs = 86_400_000;

/** Whether a failed test of this backup begins a generation. */
export const beginsGeneration = ({ generation, tests }: Catalog, tested: FullBackup, now: number): boolean =>
  generation === undefined ||
  (tested.generation === generation &&
    (now >= generation + generationMinMs || tests.some(({ time }) => time > generation)));

/** The series whose logs nothing needs. */
export const unusedSeries = (catalog: Catalog, current: string): readonly string[] =>
  headsOf(catalog).flatMap(({ series }) => (series === current || backupsOf(catalog, series).length > 0 ? [] : series));

/** A report is stored in the CIB. */
const periodsMax = 10;

const latestOf = (all: readonly { readonly time: number }[]): number | undefined =>
  all.length === 0 ? undefined : Math.floor(Math.max(...all.map(({ time }) => time)) / 1000);

function neededBackup({ backups, generation }: Catalog, last: FullBackup | undefined): BackupReport['needsBackup'] {
  if (last === undefined) return backups.length === 0 ? 'first' : 'gap';
  return last.generation === generation ? undefined : 'damage';
}

/** The time of the first backup after a failed test, while earlier ones are still kept. */
function suspectBefore({ backups, generation }: Catalog): number | undefined {
  const all = backups.toSorted(byTime);
  const first = all.find((one) => one.generation === generation);
  return first === undefined || first === all[0] ? undefined : Math.ceil(first.time / 1000);
}

/** `current` is the term that the primary is writing. */
export function reportOf(catalog: Catalog, current: Term, location: string): BackupReport {
  const last = backupsOf(catalog, current.series).at(-1);
  return {
    location,
    periods: periodsOf(catalog)
      .slice(-periodsMax)
      .map(({ from, to }) => ({
        from: Math.min(Math.ceil(from / 1000), Math.floor(to / 1000)),
        to: Math.floor(to / 1000),
      })),
    position: current.position,
    ...defined({
      lastBackupAt: latestOf(catalog.backups),
      lastTestAt: latestOf(catalog.tests),
      isInconsistent: last?.isInconsistent,
      needsBackup: neededBackup(catalog, last),
      suspectBefore: suspectBefore(catalog),
    }),
  };
}
