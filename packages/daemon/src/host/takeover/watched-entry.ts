/** A directory entry that is usually absent. While it is, the kernel reports its creation, so the disk is not accessed. */
import { existsSync, type FSWatcher, watch } from 'node:fs';
import { basename, dirname } from 'node:path';

export class WatchedEntry {
  readonly #path: string;
  /** Set only while the entry is known to be absent. */
  #watcher: FSWatcher | undefined;

  constructor(path: string) {
    this.#path = path;
  }

  exists(): boolean {
    if (this.#watcher !== undefined) return false;
    this.#watch(); // first, so that a creation right after the check is not missed
    const exists = existsSync(this.#path);
    if (exists) this.#unwatch();
    return exists;
  }

  #watch(): void {
    try {
      this.#watcher = watch(dirname(this.#path), { persistent: false }, (_event, name) => {
        if (name === basename(this.#path)) this.#unwatch();
      }).on('error', () => this.#unwatch());
    } catch {
      // The parent does not exist yet, or no inotify watch is available. Each call then checks the disk.
    }
  }

  #unwatch(): void {
    this.#watcher?.close();
    this.#watcher = undefined;
  }
}
