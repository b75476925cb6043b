/** An ext4 file system that can be frozen: whatever writes to it then sleeps uninterruptibly (state D), as on dead storage. */
import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { mkdir } from 'node:fs/promises';
import { createInterface } from 'node:readline';
import { run } from '../../lab/command.ts';
import { Serial } from './serial.ts';

/**
 * A frozen file system would keep its writers, and their namespaces, forever. So a separate process does the freezing,
 * and thaws when its input closes, even if the soak was killed.
 */
const freezer = `trap '' PIPE; while read -r flag; do echo "$(fsfreeze "$flag" "$0" 2>&1)"; done; fsfreeze -u "$0"`;

export async function makeImage(file: string, megabytes: number): Promise<void> {
  await run(['mkfs.ext4', '-q', '-m0', '-b4096', '-Enodiscard,lazy_itable_init=0', file, `${megabytes}M`]);
}

export class Volume {
  readonly path: string;
  readonly #freezer: ChildProcessWithoutNullStreams;
  readonly #replies: AsyncIterator<string, undefined>;
  readonly #serial = new Serial();
  readonly #requests = { freeze: 0, thaw: 0 };
  #isFrozen = false;

  private constructor(path: string) {
    this.path = path;
    this.#freezer = spawn('sh', ['-c', freezer, path], { detached: true });
    this.#replies = createInterface({ input: this.#freezer.stdout })[Symbol.asyncIterator]();
  }

  /** The mount lasts as long as the caller's mount namespace. */
  static async mount(path: string, megabytes: number): Promise<Volume> {
    await mkdir(path);
    await makeImage(`${path}.img`, megabytes);
    await run(['mount', '-o', 'loop', `${path}.img`, path]);
    return new Volume(path);
  }

  close(): void {
    this.#freezer.stdin.end();
  }

  frozenDuring(task: () => Promise<unknown>): Promise<void> {
    return this.#during('freeze', task);
  }

  /** Takes precedence over `frozenDuring`. */
  thawedDuring(task: () => Promise<unknown>): Promise<void> {
    return this.#during('thaw', task);
  }

  async #during(request: 'freeze' | 'thaw', task: () => Promise<unknown>): Promise<void> {
    this.#requests[request] += 1;
    try {
      await this.#apply();
      await task();
    } finally {
      this.#requests[request] -= 1;
      await this.#apply();
    }
  }

  #apply(): Promise<void> {
    return this.#serial.run(async () => {
      const shouldFreeze = this.#requests.freeze > 0 && this.#requests.thaw === 0;
      if (shouldFreeze === this.#isFrozen) return;
      this.#freezer.stdin.write(shouldFreeze ? '-f\n' : '-u\n');
      const { value: problem } = await this.#replies.next();
      if (problem !== '') throw new Error(`cannot freeze or thaw ${this.path}: ${problem ?? 'the helper has exited'}`);
      this.#isFrozen = shouldFreeze;
    });
  }
}
