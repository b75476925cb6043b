/** Reports that a file, or a directory above it, was created, removed, replaced or changed. */
import { type FSWatcher, watch } from 'node:fs';
import { stat, statfs } from 'node:fs/promises';
import { basename, dirname } from 'node:path';
import { ignoreCodes } from '@systole/kernel';
import { parentsOf } from './parents.ts';

/** A directory with more events about other files, such as a log, is not watched until the next `set`. */
const otherEventsMax = 200;
/** The kernel may allow only 8192 watches for all processes of root. */
const directoriesMax = 500;

const absent = ['ENOENT', 'ENOTDIR', 'ELOOP', 'ENAMETOOLONG', 'EACCES'] as const;

const tmpfsMagic = 0x01_02_19_94;

/** Adding a watch blocks the main thread, so it must not touch storage that can hang. */
async function mayWatch(directory: string): Promise<boolean> {
  const isOnRoot = (await stat(directory).catch(ignoreCodes(...absent)))?.dev === (await stat('/')).dev;
  return isOnRoot || (await statfs(directory).catch(ignoreCodes(...absent)))?.type === tmpfsMagic;
}

export class PathWatch {
  readonly #changed: (path: string) => void;
  readonly #missed: (path: string) => void;
  readonly #watchers = new Map<string, FSWatcher>();
  #paths: ReadonlySet<string> = new Set();

  /** `missed` receives the paths whose changes will go unnoticed until the next `set`. */
  constructor(changed: (path: string) => void, missed: (path: string) => void) {
    this.#changed = changed;
    this.#missed = missed;
  }

  /** `paths` are absolute, and need not exist. Only the root file system and tmpfs are watched, and events can be lost, so the caller must also look at them now and then. */
  async set(paths: Iterable<string>): Promise<void> {
    this.#paths = new Set([...paths].flatMap((path) => [...parentsOf(path), path]));
    const directories = new Set(this.#paths.values().map((path) => dirname(path)));
    for (const directory of this.#watchers.keys()) if (!directories.has(directory)) this.#close(directory);
    for (const directory of directories.values().take(directoriesMax))
      if (!this.#watchers.has(directory) && (await mayWatch(directory))) this.#open(directory);
  }

  #open(directory: string): void {
    let others = 0;
    const listener = (_type: string, name: string | null): void => {
      const path = `${directory === '/' ? '' : directory}/${name}`;
      if (this.#paths.has(path)) {
        // The path may now be another directory.
        for (const one of this.#watchers.keys()) if (`${one}/`.startsWith(`${path}/`)) this.#close(one);
        this.#changed(path);
      }
      // An event about the directory itself has its own name.
      else if (name === basename(directory) || (others += 1) > otherEventsMax) {
        this.#close(directory);
        for (const one of this.#paths) if (dirname(one) === directory) this.#missed(one);
      }
    };
    try {
      const watcher = watch(directory, { persistent: false }, listener);
      this.#watchers.set(
        directory,
        watcher.on('error', () => this.#close(directory)),
      );
    } catch (error) {
      const { code = '' } = error as NodeJS.ErrnoException;
      if (![...absent, 'ENOSPC', 'EMFILE'].includes(code)) throw error;
    }
  }

  #close(directory: string): void {
    this.#watchers.get(directory)?.close();
    this.#watchers.delete(directory);
  }
}
