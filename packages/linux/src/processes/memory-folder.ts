/**
 * A folder in shared memory, for a second copy of what must survive the daemon but not the machine. Whoever empties the daemon's
 * own folders while services run would make it forget with what they were started. As the run folder it is gone with the
 * power; where the memory stays (a container), the start of process 1 tells one boot from the next.
 */
import { createHash } from 'node:crypto';
import { existsSync, lstatSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { bootId } from '../system/boot.ts';
import { statOf } from './process-stat.ts';

const sharedMemory = '/dev/shm';
const bootFile = 'boot-id';

const thisBoot = (): string => `${bootId()} ${statOf(1)?.startTicks ?? ''}`;

export class MemoryFolder {
  readonly path: string;
  /** A daemon of this node has run since the machine has booted. */
  readonly isOfThisBoot: boolean;

  private constructor(path: string, isOfThisBoot: boolean) {
    this.path = path;
    this.isOfThisBoot = isOfThisBoot;
  }

  /** `configuration`: the path of the daemon's file, which no other daemon has. Undefined where there is no such memory. */
  static open(configuration: string, within = sharedMemory): MemoryFolder | undefined {
    const name = createHash('sha256').update(configuration).digest('hex').slice(0, 16);
    const path = join(within, `systole-${name}`);
    try {
      mkdirSync(path, { recursive: true, mode: 0o700 });
      // Everybody may write to that memory: a folder, or a link, of another user's is not used.
      const found = lstatSync(path);
      if (!found.isDirectory() || found.uid !== process.getuid?.() || (found.mode & 0o077) !== 0) return undefined;
      const isOfThisBoot =
        readdirSync(path).includes(bootFile) && readFileSync(join(path, bootFile), 'utf8') === thisBoot();
      if (!isOfThisBoot) for (const file of readdirSync(path)) rmSync(join(path, file), { recursive: true });
      return new MemoryFolder(path, isOfThisBoot);
    } catch {
      return undefined; // the run folder has it all
    }
  }

  rememberBoot(): void {
    try {
      writeFileSync(join(this.path, bootFile), thisBoot(), { mode: 0o600 });
    } catch {
      // That memory is full: the next run takes the copies for those of another boot, and has the run folder.
    }
  }

  /** The daemon ends in order. Nothing is left behind where nothing runs. */
  close(): void {
    // Somebody may have emptied that memory meanwhile.
    if (existsSync(this.path) && readdirSync(this.path).some((name) => name !== bootFile)) return;
    rmSync(this.path, { recursive: true, force: true });
  }
}
