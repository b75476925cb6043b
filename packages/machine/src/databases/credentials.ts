/** Creates and stores the password and the certificate that the servers of a database share. Only root can change them. */
import { createHmac, hash, randomBytes } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { SystoleError } from '@systole/kernel';
import { replaceFile } from '@systole/linux/system/replace-file';
import type { Preparation } from '@systole/procedures/preparation-task';
import { credentialFiles } from '@systole/ra/credentials';
import { credentialsDirectory } from '@systole/services/databases/kinds';
import { runFile, runFileSync } from '../system/run-file.ts';

/** The text of each file, by name. */
export type Secrets = Readonly<Record<string, string>>;

/** An expiry would stop replication, and protect nothing: only the database's own nodes trust the certificate. */
const certificateDays = 36_500;
const names = Object.values(credentialFiles);

export const credentialsOf = ({ resource, parameters }: Pick<Preparation, 'resource' | 'parameters'>): string =>
  parameters['credentials'] ?? credentialsDirectory(resource);

export const readSecrets = (directory: string): Secrets | undefined =>
  names.every((name) => existsSync(join(directory, name)))
    ? Object.fromEntries(names.map((name) => [name, readFileSync(join(directory, name), 'utf8')]))
    : undefined;

/** The certificate is public, and is created together with the password. */
export const fingerprintOf = (secrets: Secrets): string => hash('sha256', secrets[credentialFiles.certificate] ?? '');

/** The key never leaves the members, and reveals nothing about a purpose with a random part. The prefix satisfies validation plugins. */
export const derivedPassword = (secrets: Secrets, purpose: string): string =>
  `Aa1-${createHmac('sha256', secrets[credentialFiles.key] ?? '')
    .update(purpose)
    .digest('base64url')
    .slice(0, 28)}`;

export async function newSecrets(): Promise<Secrets> {
  const request = `req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -config /dev/null -subj /CN=systole-replication
    -addext basicConstraints=critical,CA:TRUE -days ${certificateDays} -keyout - -out -`;
  const { stdout } = await runFile('openssl', request.split(/\s+/u));
  const [key, certificate] = stdout.match(/-----BEGIN [^]+?-----END .*\n/gu) ?? [];
  if (key === undefined || certificate === undefined)
    throw new SystoleError('failed', 'openssl created no certificate');
  return {
    [credentialFiles.password]: `${randomBytes(32).toString('base64url')}\n`,
    [credentialFiles.certificate]: certificate,
    [credentialFiles.key]: key,
  };
}

export async function provideParent(directory: string): Promise<void> {
  await runFile('sh', ['-c', 'umask 022; mkdir -p "$0"', dirname(directory)]);
}

const mayRead = (user: string, paths: readonly string[]): boolean =>
  runFileSync('runuser', ['-u', user, '--', 'head', '-c', '0', ...paths]).status === 0;

/** The password marks the files as complete, so it is removed first and written last. The group of `user` may read them. */
export async function storeSecrets(directory: string, user: string | undefined, secrets: Secrets): Promise<void> {
  const { password, certificate, key } = credentialFiles;
  const stored = readSecrets(directory);
  if (names.some((name) => stored?.[name] !== secrets[name])) {
    await provideParent(directory);
    mkdirSync(directory, { mode: 0o700, recursive: true });
    rmSync(join(directory, password), { force: true });
    for (const name of [key, certificate, password])
      await replaceFile(join(directory, name), secrets[name] ?? '', 0o600);
    await runFile('sync', [dirname(directory), dirname(dirname(directory))]);
  }
  const paths = names.map((name) => join(directory, name));
  if (user === undefined || mayRead(user, paths)) return;
  await runFile('sh', ['-ec', 'chgrp "$(id -g "$0")" "$@"; chmod g+rX "$@"; sync "$@"', user, directory, ...paths]);
  if (!mayRead(user, paths))
    throw new SystoleError(
      'failed',
      `the user ${user} cannot read ${directory}; check the permissions of the directories above it`,
    );
}
