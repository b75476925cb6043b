/** A restic repository. A snapshot counts only when the catalog names it, because restic also saves a stream that has ended early. */
import { text } from 'node:stream/consumers';
import { SystoleError } from '@systole/kernel';
import { pipe, run, type RunOptions, start, type Started } from './programs.ts';
import type { Repository } from './repository.ts';

export interface Snapshot {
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
  readonly #path: string;
  readonly #options: RunOptions;

  /** Deleting snapshots locks a repository, so the logs have one of their own. */
  constructor(repository: Repository, name: 'data' | 'logs') {
    const { location, key, directory } = repository;
    this.#repository = repository;
    this.#path = `${directory}/${name}`;
    const root =
      'directory' in location
        ? location.directory
        : [`s3:${key.s3?.endpoint}`, location.bucket, location.prefix].filter(Boolean).join('/');
    const login = key.s3 && {
      AWS_ACCESS_KEY_ID: key.s3.accessKeyId,
      AWS_SECRET_ACCESS_KEY: key.s3.secretAccessKey,
      AWS_DEFAULT_REGION: key.s3.region,
    };
    const env = { RESTIC_REPOSITORY: `${root}/${this.#path}`, RESTIC_PASSWORD: key.resticPassword, ...login };
    this.#options = { env: { ...env, RESTIC_CACHE_DIR: '/var/cache/systole-backup' } };
  }

  #run(args: readonly string[], cwd = '/'): Promise<string> {
    return run(['restic', '--quiet', ...args], { ...this.#options, cwd });
  }

  async #exists(): Promise<boolean> {
    return (await this.#repository.store.list(`${this.#path}/keys`)).length > 0;
  }

  /** A lock that a crash has left would make every later attempt fail too. */
  async #backUp(attempt: (args: readonly string[]) => Promise<string>): Promise<Snapshot> {
    if (!(await this.#exists())) await this.#run(['init']);
    try {
      // With one host name, the snapshot of another node can be the parent.
      return summaryIn(await attempt(['backup', '--json', '--host=systole']));
    } catch (error) {
      await Promise.allSettled([this.#run(['unlock'])]);
      throw error;
    }
  }

  /** Relative paths start in `cwd`, and are restored without it. */
  saveFiles(paths: readonly string[], cwd = '/', options: readonly string[] = []): Promise<Snapshot> {
    return this.#backUp((args) => this.#run([...args, ...options, '--', ...paths], cwd));
  }

  saveStream(name: string, produce: () => Started): Promise<Snapshot> {
    return this.#backUp(async (args) => {
      const restic = start(['restic', '--quiet', ...args, '--stdin', `--stdin-filename=${name}`], this.#options);
      const [output] = await Promise.all([text(restic.child.stdout), pipe(produce(), restic)]);
      return output;
    });
  }

  /** Like `readStream`, it reads only the location. This machine's cache would hide damage that a new machine would find. */
  async restore(id: string, target: string, options: readonly string[] = []): Promise<void> {
    await this.#run(['restore', '--no-lock', '--no-cache', id, `--target=${target}`, ...options]);
  }

  readStream(id: string, name: string): Started {
    return start(['restic', '--quiet', 'dump', '--no-lock', '--no-cache', id, name], this.#options);
  }

  /** Deletes all other snapshots, and frees their space. */
  async keepOnly(ids: readonly string[], now: number): Promise<void> {
    if (!(await this.#exists())) return;
    const all = JSON.parse(await this.#run(['snapshots', '--no-lock', '--json'])) as readonly {
      id: string;
      time: string;
    }[];
    // Older versions report only the start of a new snapshot's ID.
    const kept = new Set(ids.map((id) => id.slice(0, 8)));
    const unused = all.filter(({ id, time }) => !kept.has(id.slice(0, 8)) && Date.parse(time) < now - unnamedKeptMs);
    if (unused.length === 0) return;
    await this.#run(['unlock']);
    for (let at = 0; at < unused.length; at += idsPerCommand)
      await this.#run(['forget', ...unused.slice(at, at + idsPerCommand).map(({ id }) => id)]);
    await this.#run(['prune']);
  }
}
