/**
 * The folder through which `systole-console` learns what it may know. Root's daemon gives it to the group of that process; a
 * daemon of another user, as in development, keeps it for itself.
 */
import { chmod, chown, mkdir, rename, rm, stat, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { consoleFiles, type ConsoleSettings } from '@systole/api';
import { SystoleError } from '@systole/kernel';
import { userIds } from '@systole/linux/system/cluster-user';
import type { Certificate } from './certificate.ts';

/** The user that has no other rights, and its group. */
export const consoleUser = 'systole-console';

export class ConsoleFolder {
  readonly #path: string;
  readonly #group: number | undefined;

  private constructor(path: string, group: number | undefined) {
    this.#path = path;
    this.#group = group;
  }

  /** @throws SystoleError where the process has no user to run as. */
  static async open(path: string, isRoot = process.getuid?.() === 0): Promise<ConsoleFolder> {
    const ids = isRoot ? userIds(consoleUser) : undefined;
    if (isRoot && ids === undefined) {
      const make = `useradd --system --user-group --no-create-home --shell /usr/sbin/nologin ${consoleUser}`;
      throw new SystoleError(
        'failed',
        `there is no user ${consoleUser}, which the network would talk to; make it: ${make}`,
      );
    }
    const folder = new ConsoleFolder(path, ids?.gid);
    await mkdir(path, { recursive: true });
    await folder.#give(path, 0o750);
    // Where no systemd has made the folder around it, that is closed to all others.
    if (isRoot) await chmod(dirname(path), (await stat(dirname(path))).mode | 0o111);
    return folder;
  }

  /** Whose members may use the socket; undefined: only this user. */
  get group(): string | undefined {
    return this.#group === undefined ? undefined : consoleUser;
  }

  get socket(): string {
    return join(this.#path, consoleFiles.socket);
  }

  /** The settings come last: who reads them finds the certificate that belongs to them. */
  async write(settings: ConsoleSettings, { certificate, key }: Certificate): Promise<void> {
    await this.#replace(consoleFiles.key, key);
    await this.#replace(consoleFiles.certificate, certificate);
    await this.#replace(consoleFiles.settings, `${JSON.stringify(settings, undefined, 2)}\n`);
  }

  /** The process ends when its settings are gone. */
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
