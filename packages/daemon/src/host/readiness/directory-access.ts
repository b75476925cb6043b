/** Tests whether the user of a service may enter its working directory. */
import { stat } from 'node:fs/promises';
import { ignoreCodes } from '@systole/kernel';
import { type Account, localUser } from '@systole/linux/system/accounts';
import { parentsOf } from '@systole/machine/system/parents';
import { runFile } from '@systole/machine/system/run-file';

/** An attempt starts a process. It is repeated because groups and ACLs may change without a change of the modes. */
const attemptEveryMs = 60_000;
const attemptTimeoutMs = 2000;
const exitDenied = 3;
const [ownerSearch, everyoneSearch] = [0o100, 0o111];

type UserIds = Pick<Account, 'id' | 'gid'>;

interface Permissions {
  readonly uid: number;
  readonly gid: number;
  readonly mode: number;
}

export interface AccessSources {
  readonly localUser: (name: string) => UserIds | undefined;
  readonly permissionsOf: (path: string) => Promise<Permissions | undefined>;
  /** Tries it as that user. False also if the attempt could not be made, because that is no evidence. */
  readonly isDenied: (ids: UserIds, directory: string) => Promise<boolean>;
}

const system: AccessSources = {
  localUser,
  permissionsOf: (path) => stat(path).catch(ignoreCodes('ENOENT', 'ENOTDIR', 'EACCES')),
  isDenied: ({ id, gid }, directory) =>
    runFile(
      'setpriv',
      [`--reuid=${id}`, `--regid=${gid}`, '--init-groups', '/bin/sh', '-c', `cd "$0" || exit ${exitDenied}`, directory],
      { timeout: attemptTimeoutMs },
    ).then(
      () => false,
      (error: { readonly code?: unknown }) => error.code === exitDenied,
    ),
};

export class DirectoryAccess {
  readonly #sources: AccessSources;
  readonly #attempts = new Map<string, { readonly at: number; readonly stamp: string; readonly isDenied: boolean }>();

  constructor(sources: AccessSources = system) {
    this.#sources = sources;
  }

  /** `directory` is absolute, and contains no symbolic links. Only users in /etc/passwd are tested. */
  async isDenied(user: string, directory: string, now: number): Promise<boolean> {
    const ids = this.#sources.localUser(user);
    if (ids === undefined) return false;
    const restricted: Permissions[] = [];
    for (const path of [...parentsOf(directory), directory]) {
      const found = await this.#sources.permissionsOf(path);
      if (found === undefined) return false;
      const { mode, uid, gid } = found;
      const needed = uid === ids.id ? ownerSearch : everyoneSearch;
      if ((mode & needed) !== needed) restricted.push({ mode, uid, gid });
    }
    if (restricted.length === 0) return false;
    const [key, stamp] = [`${user} ${directory}`, JSON.stringify(restricted)];
    const known = this.#attempts.get(key);
    if (known?.stamp === stamp && now - known.at < attemptEveryMs) return known.isDenied;
    const isDenied = await this.#sources.isDenied(ids, directory);
    this.#attempts.set(key, { at: now, stamp, isDenied });
    return isDenied;
  }
}
