/**
 * The restic repositories of one purpose. A snapshot counts only when the catalog names it, because restic also saves a stream that has ended
 * early. Each generation has a repository of its own, because a new snapshot would reuse damaged data without reading it.
 */
import { text } from 'node:stream/consumers';
import { SystoleError } from '@systole/kernel';
import { pipe, run, type RunOptions, start, type Started } from './programs.ts';
import type { Repository } from './repository.ts';

export interface Snapshot {
  /** After the first generation, it begins with the directory of its repository and a colon. */
  readonly id: string;
  readonly bytes: number;
}

/** A snapshot that the catalog does not name yet may be about to enter it. */
const unnamedKeptMs = 3_600_000;
const idsPerCommand = 1000;

function summaryIn(output: string): Snapshot {
  const last = output.trim().split('\n').at(-1) ?? '';
  const { snapshot_id: id, total_bytes_processed: bytes } = (last.startsWith('{') ? JSON.parse(last) : {}) as Record<
    string,
    unknown
  >;
  if (typeof id !== 'string' || typeof bytes !== 'number')
    throw new SystoleError('failed', 'restic has not reported its snapshot');
  return { id, bytes };
}

export class Restic {
  readonly #repository: Repository;
  readonly #name: string;

  /** Deleting snapshots locks a repository, so the logs have one of their own. */
  constructor(repository: Repository, name: 'data' | 'logs') {
    this.#repository = repository;
    this.#name = name;
  }

  #path(directory: string): string {
    return `${this.#repository.directory}/${directory}`;
  }

  #options(directory: string): RunOptions {
    const { location, key } = this.#repository;
    const root =
      'directory' in location
        ? location.directory
        : [`s3:${key.s3?.endpoint}`, location.bucket, location.prefix].filter(Boolean).join('/');
    const login = key.s3 && {
      AWS_ACCESS_KEY_ID: key.s3.accessKeyId,
      AWS_SECRET_ACCESS_KEY: key.s3.secretAccessKey,
      AWS_DEFAULT_REGION: key.s3.region,
    };
    const env = {
      RESTIC_REPOSITORY: `${root}/${this.#path(directory)}`,
      RESTIC_PASSWORD: key.resticPassword,
      ...login,
    };
    return { env: { ...env, RESTIC_CACHE_DIR: '/var/cache/systole-backup' } };
  }

  #run(directory: string, args: readonly string[], cwd = '/'): Promise<string> {
    return run(['restic', '--quiet', ...args], { ...this.#options(directory), cwd });
  }

  #directoryOf(generation: number | undefined): string {
    return generation === undefined ? this.#name : `${this.#name}-${generation}`;
  }

  #split(snapshot: string): readonly [directory: string, id: string] {
    const [id = '', directory = this.#name] = snapshot.split(':').toReversed();
    return [directory, id];
  }

  /** A lock that a crash has left would make every later attempt fail too. */
  async #backUp(attempt: (directory: string, args: readonly string[]) => Promise<string>): Promise<Snapshot> {
    const directory = this.#directoryOf((await this.#repository.generations()).at(-1));
    if ((await this.#repository.store.list(`${this.#path(directory)}/keys`)).length === 0)
      await this.#run(directory, ['init']);
    try {
      // With one host name, the snapshot of another node can be the parent.
      const { id, bytes } = summaryIn(await attempt(directory, ['backup', '--json', '--host=systole']));
      return { id: directory === this.#name ? id : `${directory}:${id}`, bytes };
    } catch (error) {
      await Promise.allSettled([this.#run(directory, ['unlock'])]);
      throw error;
    }
  }

  /** Relative paths start in `cwd`, and are restored without it. Files that the `parent` snapshot has are not read again. */
  saveFiles(paths: readonly string[], cwd = '/', options: readonly string[] = [], parent?: string): Promise<Snapshot> {
    const [place, id] = parent === undefined ? [] : this.#split(parent);
    return this.#backUp((directory, args) =>
      this.#run(
        directory,
        [...args, ...options, ...(place === directory ? [`--parent=${id}`] : []), '--', ...paths],
        cwd,
      ),
    );
  }

  saveStream(name: string, produce: () => Started): Promise<Snapshot> {
    return this.#backUp(async (directory, args) => {
      const restic = start(
        ['restic', '--quiet', ...args, '--stdin', `--stdin-filename=${name}`],
        this.#options(directory),
      );
      const [output] = await Promise.all([text(restic.child.stdout), pipe(produce(), restic)]);
      return output;
    });
  }

  /** Like `readStream`, it reads only the location. This machine's cache would hide damage that a new machine would find. */
  async restore(snapshot: string, target: string, options: readonly string[] = []): Promise<void> {
    const [directory, id] = this.#split(snapshot);
    await this.#run(directory, ['restore', '--no-lock', '--no-cache', id, `--target=${target}`, ...options]);
  }

  readStream(snapshot: string, name: string): Started {
    const [directory, id] = this.#split(snapshot);
    return start(['restic', '--quiet', 'dump', '--no-lock', '--no-cache', id, name], this.#options(directory));
  }

  /** Deletes all other snapshots, and frees their space. An earlier generation may be damaged, so it is deleted only as a whole. */
  async keepOnly(snapshots: readonly string[], now: number): Promise<void> {
    const [{ store }, named] = [this.#repository, snapshots.map((one) => this.#split(one))];
    const generations = await this.#repository.generations();
    for (const [index, end] of generations.entries()) {
      const earlier = this.#directoryOf(generations[index - 1]);
      if (end < now - unnamedKeptMs && !named.some(([place]) => place === earlier))
        await store.removeTree(this.#path(earlier));
    }
    const directory = this.#directoryOf(generations.at(-1));
    // Older versions report only the start of a new snapshot's ID.
    const kept = new Set(named.flatMap(([place, id]) => (place === directory ? id.slice(0, 8) : [])));
    // Each file is named after its snapshot, and restic takes half a second to open a repository.
    if ((await store.list(`${this.#path(directory)}/snapshots`)).every((id) => kept.has(id.slice(0, 8)))) return;
    const all = JSON.parse(await this.#run(directory, ['snapshots', '--no-lock', '--json'])) as readonly {
      id: string;
      time: string;
    }[];
    const unused = all.filter(({ id, time }) => !kept.has(id.slice(0, 8)) && Date.parse(time) < now - unnamedKeptMs);
    if (unused.length === 0) return;
    await this.#run(directory, ['unlock']);
    for (let at = 0; at < unused.length; at += idsPerCommand)
      await this.#run(directory, ['forget', ...unused.slice(at, at + idsPerCommand).map(({ id }) => id)]);
    await this.#run(directory, ['prune']);
  }
}
