/** One directory of a backup location: the catalog of a service or of the cluster, beside the repositories of the tools. */
import { defined, SystoleError } from '@systole/kernel';
import type { Catalog, FullBackup, Term } from '@systole/services/backups/catalog';
import { type Location, parseLocation } from '@systole/services/backups/location';
import { type BackupKey, keyId } from './key-file.ts';
import { s3Store } from './s3-store.ts';
import { directoryStore, type Store } from './store.ts';

const format = 1;

/** Each entry of the catalog is a file of its own, so that no two writers share one. */
export const entryNames = {
  backup: ({ id }: Pick<FullBackup, 'id'>) => `backup-${id}`,
  term: ({ series, number, lineage }: Term) => `term-${series}-${number}-${lineage}`,
  closed: (series: string) => `closed-${series}`,
  test: (backup: string) => `test-${backup}`,
};

const generationsIn = (names: readonly string[]): readonly number[] =>
  names
    .flatMap((name) => /^generation-(\d+)$/u.exec(name)?.[1] ?? [])
    .map(Number)
    .toSorted((a, b) => a - b);

export class Repository {
  readonly key: BackupKey;
  readonly location: Location;
  /** Relative to the location. */
  readonly directory: string;
  readonly store: Store;

  private constructor(key: BackupKey, location: Location, directory: string, store: Store) {
    this.key = key;
    this.location = location;
    this.directory = directory;
    this.store = store;
  }

  /** Without `service`, it is the cluster's. @throws SystoleError if the location is unusable. */
  static async open(text: string, key: BackupKey, service?: string): Promise<Repository> {
    const parsed = parseLocation(text);
    if (!parsed.ok) throw new SystoleError('invalid', `invalid backup location: ${parsed.error}`);
    const [location, directory] = [parsed.value, service === undefined ? 'cluster' : `services/${service}`];
    if ('directory' in location)
      return new Repository(key, location, directory, await directoryStore(location.directory));
    if (key.s3 === undefined)
      throw new SystoleError(
        'failed',
        'the backup key has no login for S3; run "systole backup-key" with --s3-credentials',
      );
    return new Repository(key, location, directory, s3Store(location.bucket, location.prefix, key.s3));
  }

  #path(name: string): string {
    return `${this.directory}/catalog/${name}.json`;
  }

  put(name: string, value: unknown): Promise<void> {
    return this.store.write(this.#path(name), `${JSON.stringify({ format, key: keyId(this.key), value })}\n`);
  }

  remove(name: string): Promise<void> {
    return this.store.remove(this.#path(name));
  }

  /** @throws SystoleError if it is damaged, or belongs to another key. */
  async get<Value>(name: string): Promise<Value | undefined> {
    const text = await this.store.read(this.#path(name));
    if (text === undefined) return undefined;
    const refuse = (why: string): never => {
      throw new SystoleError('failed', `${this.#path(name)} in the backup location ${why}`);
    };
    let entry: { readonly format?: unknown; readonly key?: unknown; readonly value?: Value } | null;
    try {
      entry = JSON.parse(text) as typeof entry;
    } catch {
      return refuse('is damaged');
    }
    if (entry?.format !== format) return refuse('is damaged, or was written by a newer release');
    return entry.key === keyId(this.key) ? entry.value : refuse('was written with another backup key');
  }

  async #names(): Promise<readonly string[]> {
    return (await this.store.list(`${this.directory}/catalog`)).flatMap(
      (name) => /^(.+)\.json$/u.exec(name)?.[1] ?? [],
    );
  }

  /** Oldest first, and without the first one, which has no entry. */
  async generations(): Promise<readonly number[]> {
    return generationsIn(await this.#names());
  }

  /** From now on, nothing that is saved depends on what the location has already. */
  beginGeneration(): Promise<void> {
    const time = Date.now();
    return this.put(`generation-${time}`, time);
  }

  async catalog<Details>(): Promise<Catalog<Details>> {
    const names = await this.#names();
    const all = async <Value>(prefix: string): Promise<readonly Value[]> =>
      (await Promise.all(names.filter((name) => name.startsWith(prefix)).map((name) => this.get<Value>(name)))).filter(
        (value) => value !== undefined,
      );
    const [backups, terms, closed, tests] = await Promise.all([
      all<FullBackup>('backup-'),
      all<Term<Details>>('term-'),
      all<string>('closed-'),
      all<Catalog['tests'][number]>('test-'),
    ]);
    return { backups, terms, closed, tests, ...defined({ generation: generationsIn(names).at(-1) }) };
  }
}
