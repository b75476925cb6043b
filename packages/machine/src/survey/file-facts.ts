/**
 * Describes files and directories for comparison with other nodes. Files are read and hashed in the thread pool, one at a time,
 * so hung storage blocks only one of its threads.
 */
import { subtle, type webcrypto } from 'node:crypto';
import type { Stats } from 'node:fs';
import { glob, opendir, readFile, realpath, stat } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import type { FileFacts } from '@systole/api';
import { ignoreCodes } from '@systole/kernel';
import { type AccountDatabase, localAccounts } from '@systole/linux/system/accounts';
import { comparableContent } from './comparable-content.ts';
import { isCertificate, isInEtc, isPerNode, referencesIn } from './file-references.ts';

/** For each resource. Enough for a large configuration, and too few for data that was listed by mistake. */
export const filesMax = 2000;
/** Enough for configuration files and certificates, and too little for data that was listed by mistake. */
export const fileBytesMax = 4 * 1024 * 1024;
const digestBytes = 12;
/** For each resource. Further references are not followed, which is no failure, because nobody has listed them. */
const lookupsMax = 1000;

interface Digested {
  /** The file's identity and times when it was read. */
  readonly stamp: string;
  readonly digest: string;
  readonly references: readonly string[];
}

/** By path. */
export type DigestCache = Map<string, Digested>;

export interface FileScanOptions {
  readonly key: webcrypto.CryptoKey;
  /** Mount points of cluster file systems. Their content moves with them, and reading it could make an unmount fail. */
  readonly volumes: readonly string[];
  readonly previous: DigestCache;
  readonly nodeNames?: readonly string[];
}

/** One round of checks, which reads one resource at a time. */
export class FileScan {
  readonly digests: DigestCache = new Map();
  readonly #options: FileScanOptions;
  #count = 0;
  #names: readonly ReadonlyMap<number, string>[] | undefined;

  constructor(options: FileScanOptions) {
    this.#options = options;
  }

  /** Reads the files of one resource, and follows symbolic links. @throws if a file cannot be read, or a limit is exceeded. */
  read(paths: readonly string[], excluded: readonly string[] = []): Promise<readonly FileFacts[]> {
    this.#count = 0;
    return this.#describeAll(paths, excluded, []);
  }

  async #describeAll(
    paths: readonly string[],
    excluded: readonly string[],
    ancestors: readonly string[],
  ): Promise<readonly FileFacts[]> {
    const facts: FileFacts[] = [];
    for (const path of paths)
      if (!isWithin(path, excluded)) facts.push(...(await this.#describe(path, excluded, ancestors)));
    return facts;
  }

  /** The other files that these refer to, directly or through includes. Those that are missing or unreadable are left out. */
  async referencedBy(files: readonly FileFacts[], excluded: readonly string[]): Promise<readonly FileFacts[]> {
    const { volumes, nodeNames = [] } = this.#options;
    const isSkipped = (path: string): boolean =>
      isWithin(path, [...excluded, ...volumes]) || isPerNode(path, nodeNames);
    const listed = new Set(files.map(({ path }) => path));
    const queue = new Set<string>();
    const enqueue = (paths: readonly string[] = []): void => {
      for (const path of paths) if (queue.size < lookupsMax && !listed.has(path) && !isSkipped(path)) queue.add(path);
    };
    const found: FileFacts[] = [];
    const visit = async (path: string): Promise<void> => {
      if (path.includes('*'))
        return enqueue(isInEtc(path.slice(0, path.indexOf('*') + 1)) ? await matchesOf(path) : []);
      const real = await realpath(path);
      if (isSkipped(real)) return;
      const stats = await stat(real);
      if (stats.isDirectory()) enqueue((await matchesOf(`${path}/*`)).filter(isCertificate));
      if (!stats.isFile() || stats.size > fileBytesMax) return;
      found.push({ ...(await this.#factsOf(path, stats)), type: 'file', content: await this.#digestOf(path, stats) });
      enqueue(this.digests.get(path)?.references);
    };
    for (const path of listed) enqueue(this.digests.get(path)?.references);
    for (const path of queue) await visit(path).catch(ignoreSystemError);
    return found;
  }

  async #describe(
    path: string,
    excluded: readonly string[],
    ancestors: readonly string[],
  ): Promise<readonly FileFacts[]> {
    if (++this.#count > filesMax) throw new Error(`${path} exceeds the limit of ${filesMax} files`);
    const { volumes } = this.#options;
    const isOnVolume = (one: string): boolean => volumes.some((volume) => one.startsWith(`${volume}/`));
    if (isOnVolume(path)) return [];
    const real = await ifPresent(realpath(path));
    if (real !== undefined && volumes.includes(real)) return [{ path, type: 'directory', ageMs: Date.now() }];
    const stats = real === undefined || isOnVolume(real) ? undefined : await ifPresent(stat(real));
    if (real === undefined || stats === undefined) {
      // A dangling link inside a directory may point to a cluster volume that is mounted elsewhere.
      if (ancestors.length > 0 || (real !== undefined && isOnVolume(real))) return [];
      return [{ path, type: 'missing', ageMs: ageOf(await ifPresent(stat(dirname(path)))) }];
    }
    const common = await this.#factsOf(path, stats);
    if (stats.isFile()) return [{ ...common, type: 'file', content: await this.#digestOf(path, stats) }];
    if (!stats.isDirectory() || ancestors.includes(real)) return [{ ...common, type: 'other' }];
    const children: string[] = [];
    for await (const { name } of await opendir(path)) if (children.push(join(path, name)) > filesMax) break;
    return [
      { ...common, type: 'directory' },
      ...(await this.#describeAll(children.toSorted(), excluded, [...ancestors, real])),
    ];
  }

  async #factsOf(path: string, stats: Stats): Promise<Omit<FileFacts, 'type'>> {
    return { path, ageMs: ageOf(stats), mode: (stats.mode & 0o7777).toString(8), owner: this.#ownerOf(stats) };
  }

  async #digestOf(path: string, { dev, ino, size, ctimeMs }: Stats): Promise<string> {
    if (size > fileBytesMax) throw new Error(`${path} is larger than ${fileBytesMax / 1024 / 1024} MiB`);
    const stamp = [dev, ino, size, ctimeMs].join();
    let known = this.#options.previous.get(path);
    if (known?.stamp !== stamp) {
      const content = await readFile(path);
      // The path is part of the digest, so that equal files in different places cannot be recognized.
      const data = Buffer.concat([Buffer.from(`${path}\0`), comparableContent(content)]);
      const digest = Buffer.from(await subtle.sign('HMAC', this.#options.key, data), 0, digestBytes).toString(
        'base64url',
      );
      known = { stamp, digest, references: referencesIn(path, content).slice(0, lookupsMax) };
    }
    this.digests.set(path, known);
    return known.digest;
  }

  /** System users get different numeric ids on different machines, so names are compared. */
  #ownerOf({ uid, gid }: Stats): string {
    this.#names ??= [namesIn('passwd'), namesIn('group')];
    const [users, groups] = this.#names;
    return `${users?.get(uid) ?? uid}:${groups?.get(gid) ?? gid}`;
  }
}

/** A failure to read would stop a rolling reboot. Left out, the file is reported as a difference from the other nodes. */
function ignoreSystemError(error: NodeJS.ErrnoException): void {
  if (error.syscall === undefined) throw error;
}

const isWithin = (path: string, roots: readonly string[]): boolean =>
  roots.some((root) => path === root || path.startsWith(`${root}/`));

/** Sorted, so that all nodes reach the limit at the same file. Empty if there are too many. */
async function matchesOf(pattern: string): Promise<readonly string[]> {
  const paths: string[] = [];
  for await (const path of glob(pattern)) if (paths.push(path) > lookupsMax) return [];
  return paths.toSorted();
}

/** If several names have one ID, the first counts. */
const namesIn = (database: AccountDatabase): ReadonlyMap<number, string> =>
  new Map(
    localAccounts(database)
      .toReversed()
      .map(({ name, id }) => [id, name]),
  );

const ageOf = (stats: Stats | undefined): number => Math.max(0, Math.round(Date.now() - (stats?.ctimeMs ?? 0)));

const ifPresent = <T>(operation: Promise<T>): Promise<T | undefined> =>
  operation.catch(ignoreCodes('ENOENT', 'ENOTDIR'));
