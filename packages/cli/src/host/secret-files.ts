/**
 * Secret parameter values, stored in files on each node instead of in the configuration. The location and format are
 * those of Pacemaker's cibsecret, so existing secrets keep working. The configuration contains `lrm://` in place of the
 * value.
 */
import { createHash } from 'node:crypto';
import { chmodSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ignoringCodes, SystoleError } from '@systole/kernel';

export const secretsDirectory = '/var/lib/pacemaker/lrm/secrets';

/** The placeholder for a secret value in the configuration. */
export const secretMark = 'lrm://';

/** Restricts file names so that they cannot escape the secrets directory. */
const safeName = /^[\p{L}\p{N}_][\p{L}\p{N}_.-]*$/u;

const digest = (value: string): string => createHash('md5').update(value).digest('hex');

export class SecretFiles {
  readonly #directory: string;

  constructor(directory: string) {
    this.#directory = directory;
  }

  /** Returns undefined if the secret does not exist. */
  read(resource: string, parameter: string): string | undefined {
    return this.#reading(this.#path(resource, parameter))?.replace(/\n$/, '');
  }

  write(resource: string, parameter: string, value: string): void {
    const path = this.#path(resource, parameter);
    attempt(path, () => {
      mkdirSync(join(this.#directory, resource), { recursive: true, mode: 0o700 });
      for (const [file, content] of [
        [path, value],
        [`${path}.sign`, digest(value)],
      ] as const) {
        writeFileSync(file, content, { mode: 0o600 });
        chmodSync(file, 0o600); // an existing file may have had a different mode
      }
    });
  }

  remove(resource: string, parameter: string): void {
    const path = this.#path(resource, parameter);
    attempt(path, () => {
      rmSync(path, { force: true });
      rmSync(`${path}.sign`, { force: true });
    });
  }

  /** Whether the file matches the digest stored next to it. */
  isIntact(resource: string, parameter: string): boolean {
    const path = this.#path(resource, parameter);
    const [value, sign] = [this.#reading(path), this.#reading(`${path}.sign`)];
    return value !== undefined && sign?.trim() === digest(value);
  }

  #path(resource: string, parameter: string): string {
    for (const name of [resource, parameter])
      if (!safeName.test(name))
        throw new SystoleError('invalid', `"${name}" is not valid in the file name of a secret`);
    return join(this.#directory, resource, parameter);
  }

  #reading(path: string): string | undefined {
    return attempt(path, () => ignoringCodes(['ENOENT'], () => readFileSync(path, 'utf8')));
  }
}

/** @throws SystoleError `permission` or `failed`, naming the file. */
function attempt<T>(path: string, act: () => T): T {
  try {
    return act();
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    const isForbidden = code === 'EACCES' || code === 'EPERM';
    throw new SystoleError(
      isForbidden ? 'permission' : 'failed',
      isForbidden ? `only root can access the secrets on this node (${path})` : message,
    );
  }
}
