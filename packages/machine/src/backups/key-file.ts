/** The file with the passwords of the backups and the login for S3. Every member has it, and the operator keeps a copy elsewhere. */
import { hash, randomBytes } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { ignoreCodes, SystoleError } from '@systole/kernel';
import { readIfPresent } from '@systole/linux/system/optional-file';

export const keyFilePath = '/etc/systole/backup.key';

export interface BackupKey {
  /** The members adopt the file with the highest one. */
  readonly revision: number;
  readonly resticPassword: string;
  /** PostgreSQL's user can read this one, so it must not open the cluster's own backup. */
  readonly pgbackrestPassword: string;
  readonly s3?: S3Login;
}

export interface S3Login {
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
  readonly region: string;
  readonly endpoint: string;
}

/** Reads `NAME=VALUE` lines, and the format of `~/.aws/credentials`. Errors never quote the file. */
function reader(text: string, path: string): (...names: readonly string[]) => string | undefined {
  const entries = [
    ...text.matchAll(/^[ \t]*(?:export[ \t]+)?(?:aws_)?(\w+)[ \t]*=[ \t]*(["']?)([!-~]+?)\2[ \t\r]*$/gimu),
  ];
  return (...names) => {
    const found = entries.filter(([, name = '']) => names.includes(name.toLowerCase()));
    if (found.length > 1) throw new SystoleError('invalid', `${path} sets ${names[0]} more than once`);
    return found[0]?.[3];
  };
}

/** Undefined if the text has no access key. @throws SystoleError `invalid` */
export function parseS3Login(text: string, path: string): S3Login | undefined {
  const read = reader(text, path);
  const [accessKeyId, secretAccessKey] = [read('access_key_id'), read('secret_access_key')];
  if (accessKeyId === undefined || secretAccessKey === undefined) return undefined;
  const region = read('region', 'default_region') ?? 'us-east-1';
  const url = URL.parse(read('endpoint_url') ?? `https://s3.${region}.amazonaws.com`);
  if (url?.protocol !== 'https:' || url.href !== `${url.origin}/`)
    throw new SystoleError('invalid', `endpoint_url in ${path} must have the form https://HOST or https://HOST:PORT`);
  return { accessKeyId, secretAccessKey, region, endpoint: url.origin };
}

/** @throws SystoleError `invalid` */
export function parseKey(text: string, path: string): BackupKey {
  const read = reader(text, path);
  const [resticPassword, pgbackrestPassword] = [read('restic_password'), read('pgbackrest_repo1_cipher_pass')];
  const [revision, s3] = [Number(read('systole_key_revision')), parseS3Login(text, path)];
  if (resticPassword === undefined || pgbackrestPassword === undefined || !Number.isSafeInteger(revision))
    throw new SystoleError('invalid', `${path} is not a file that "systole backup-key" has written`);
  return { revision, resticPassword, pgbackrestPassword, ...(s3 && { s3 }) };
}

/** A shell can read it, and then has the variables of both tools. */
export const formatKey = ({ revision, resticPassword, pgbackrestPassword, s3 }: BackupKey): string =>
  [
    '# No Systole backup can be restored without this file. Keep a copy outside the cluster.',
    `SYSTOLE_KEY_REVISION=${revision}`,
    `RESTIC_PASSWORD=${resticPassword}`,
    `PGBACKREST_REPO1_CIPHER_PASS=${pgbackrestPassword}`,
    ...(s3 === undefined
      ? []
      : [
          `AWS_ACCESS_KEY_ID='${s3.accessKeyId}'`,
          `AWS_SECRET_ACCESS_KEY='${s3.secretAccessKey}'`,
          `AWS_DEFAULT_REGION=${s3.region}`,
          `AWS_ENDPOINT_URL=${s3.endpoint}`,
        ]),
    '',
  ].join('\n');

const newPassword = (): string => randomBytes(32).toString('hex');

export const newKey = (): BackupKey => ({
  revision: 0,
  resticPassword: newPassword(),
  pgbackrestPassword: newPassword(),
});

/** Equal for two files that open the same backups. It reveals nothing about the passwords. */
export const keyId = ({ resticPassword, pgbackrestPassword }: BackupKey): string =>
  hash('sha256', `systole backup key\n${resticPassword}\n${pgbackrestPassword}`).slice(0, 16);

/** @throws SystoleError if the file is missing or invalid. */
export function readKey(path = keyFilePath): BackupKey {
  const text = readIfPresent(path);
  if (text === undefined)
    throw new SystoleError(
      'notFound',
      `${path} does not exist; copy the file that "systole backup-key" wrote to that path`,
    );
  return parseKey(text, path);
}

/** For the daemon, which must not wait for a disk. One that does not run as root has no key. */
export const readKeyText = (): Promise<string | undefined> =>
  readFile(keyFilePath, 'utf8').catch(ignoreCodes('ENOENT', 'EACCES'));
