/**
 * The directory through which the daemon passes settings and the certificate to `systole-console`. A daemon that runs
 * as root makes it readable by the group of that process; an unprivileged daemon, as in development, keeps it private.
 */
import { chmod, chown, mkdir, rename, rm, stat, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { consoleFiles, type ConsoleSettings } from '@systole/api';
import { SystoleError } from '@systole/kernel';
import { localUser } from '@systole/linux/system/accounts';
import type { Certificate } from './certificate.ts';

/** The unprivileged user of `systole-console`, and its group. */
export const consoleUser = 'systole-console';

export class ConsoleDirectory {
  readonly #path: string;
  readonly #group: number | undefined;

  private constructor(path: string, group: number | undefined) {
    this.#path = path;
    this.#group = group;
  }

  /** @throws SystoleError if that user does not exist. */
  static async open(path: string, isRoot = process.getuid?.() === 0): Promise<ConsoleDirectory> {
    const ids = isRoot ? localUser(consoleUser) : undefined;
    if (isRoot && ids === undefined) {
      const make = `useradd --system --user-group --no-create-home --shell /usr/sbin/nologin ${consoleUser}`;
      throw new SystoleError('failed', `the user ${consoleUser} does not exist; create it with: ${make}`);
    }
    const directory = new ConsoleDirectory(path, ids?.gid);
    await mkdir(path, { recursive: true });
    await directory.#give(path, 0o750);
    // Without systemd, the parent directory is created without access for other users.
    if (isRoot) await chmod(dirname(path), (await stat(dirname(path))).mode | 0o111);
    return directory;
  }

  /** The group whose members may use the socket; undefined if only this user may. */
  get group(): string | undefined {
    return this.#group === undefined ? undefined : consoleUser;
  }

  get socket(): string {
    return join(this.#path, consoleFiles.socket);
  }

  /** Writes the settings last, so that a reader who sees them also finds the matching certificate. */
  async write(settings: ConsoleSettings, { certificate, key }: Certificate): Promise<void> {
    await this.#replace(consoleFiles.key, key);
    await this.#replace(consoleFiles.certificate, certificate);
    await this.#replace(consoleFiles.settings, `${JSON.stringify(settings, undefined, 2)}\n`);
  }

  /** Removes the settings, which makes the process exit. */
  static async clear(path: string): Promise<void> {
    for (const name of [consoleFiles.settings, consoleFiles.certificate, consoleFiles.key])
      await rm(join(path, name), { force: true });
  }

  async #replace(name: string, text: string): Promise<void> {
    const aside = join(this.#path, `${name}.new`);
    await rm(aside, { force: true });
    await writeFile(aside, text, { mode: 0o600, flag: 'wx' });
    await this.#give(aside, 0o640);
    await rename(aside, join(this.#path, name));
  }

  async #give(path: string, mode: number): Promise<void> {
    if (this.#group !== undefined) await chown(path, 0, this.#group);
    await chmod(path, mode);
  }
}
