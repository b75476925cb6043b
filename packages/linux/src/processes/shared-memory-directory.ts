/**
 * A directory in shared memory for a second copy of the state that must survive a daemon restart but not a reboot.
 * Without it, emptying the daemon's directories while services are running would lose the parameters that they were
 * started with.
 */
import { createHash } from 'node:crypto';
import { existsSync, lstatSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { thisBoot } from './boot-token.ts';

const sharedMemory = '/dev/shm';
const bootFile = 'boot-id';

export class SharedMemoryDirectory {
  readonly path: string;
  /** Whether this node's daemon has already run since the machine booted. */
  readonly isOfThisBoot: boolean;

  private constructor(path: string, isOfThisBoot: boolean) {
    this.path = path;
    this.isOfThisBoot = isOfThisBoot;
  }

  /**
   * Opens the directory, which is named after the path of the daemon's configuration file. Returns undefined if shared
   * memory is unavailable.
   */
  static open(configuration: string, within = sharedMemory): SharedMemoryDirectory | undefined {
    const name = createHash('sha256').update(configuration).digest('hex').slice(0, 16);
    const path = join(within, `systole-${name}`);
    try {
      mkdirSync(path, { recursive: true, mode: 0o700 });
      // /dev/shm is world-writable, so never use a directory or symbolic link that belongs to another user.
      const found = lstatSync(path);
      if (!found.isDirectory() || found.uid !== process.getuid?.() || (found.mode & 0o077) !== 0) return undefined;
      const isOfThisBoot =
        readdirSync(path).includes(bootFile) && readFileSync(join(path, bootFile), 'utf8') === thisBoot();
      if (!isOfThisBoot) for (const file of readdirSync(path)) rmSync(join(path, file), { recursive: true });
      return new SharedMemoryDirectory(path, isOfThisBoot);
    } catch {
      return undefined; // the run directory has the primary copy
    }
  }

  rememberBoot(): void {
    try {
      writeFileSync(join(this.path, bootFile), thisBoot(), { mode: 0o600 });
    } catch {
      // Shared memory is full. The next run will discard these copies as stale and use the run directory.
    }
  }

  /** Called on a graceful exit. Removes the directory unless it still has records of running resources. */
  close(): void {
    // The directory may have been deleted in the meantime.
    if (existsSync(this.path) && readdirSync(this.path).some((name) => name !== bootFile)) return;
    rmSync(this.path, { recursive: true, force: true });
  }
}
