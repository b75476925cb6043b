/** What backups need from one kind of data. `operations.ts` has everything that the kinds share. */
import type { Catalog, Continuation, FullBackup, History, RestorePlan, Term } from '@systole/services/backups/catalog';

export type Uploaded<Details> = Pick<Term<Details>, 'position' | 'until' | 'details'>;

export interface Upload<Details> {
  readonly series: string;
  /** Undefined in a new series. */
  readonly continued: Continuation<Details> | undefined;
  /** The details of this primary's term so far. */
  readonly own: Details | undefined;
  /** The full backups of the series, oldest first. */
  readonly backups: readonly FullBackup[];
  /** Records a part of a long upload. */
  save(this: void, part: Uploaded<Details>): Promise<void>;
}

/** The log of the running primary. */
export interface Log<Details> extends History {
  /** Returns `gap` if the server no longer has the log from which it would continue. */
  upload(upload: Upload<Details>): Promise<Uploaded<Details> | 'gap'>;
}

export interface Driver<Details = unknown> {
  /** @throws SystoleError unless this node has the active copy. */
  openLog(): Promise<Log<Details>>;
  /** `previous` is the latest one of that series. */
  takeBackup(series: string, previous: FullBackup | undefined): Promise<Omit<FullBackup, 'id' | 'series' | 'time'>>;
  /** Deletes the full backups that the catalog no longer has, and everything of the series in `removed`. */
  expireBackups(catalog: Catalog<Details>, removed: readonly string[], now: number): Promise<void>;
  /** Returns the terms without the logs that no full backup needs. */
  trimTerms?(catalog: Catalog<Details>, now: number): readonly Term<Details>[];
  /** Deletes the logs that no term names. */
  expireLogs?(terms: readonly Term<Details>[], now: number): Promise<void>;
  /** Fills a new directory with data that needs no recovery. Returns the time of that data. */
  restore(plan: RestorePlan<Details>, directory: string): Promise<number>;
  /** Reads the restored data, and throws if it is damaged. */
  check(directory: string): Promise<void>;
  /** Starts a server on the restored data, and leaves it running. Returns the command that connects to it. */
  serve?(directory: string): Promise<string>;
  stopServing?(directory: string): Promise<void>;
  /** Restores data on the file system of the service's own, for `install`. Returns the time of that data. */
  stage(plan: RestorePlan<Details>, id: string): Promise<number>;
  unstage(id: string): Promise<void>;
  /** Moves the present data aside, and the staged data into its place. An interrupted call is completed by the next one. */
  install(id: string): Promise<void>;
}
