/** Runs pgBackRest without a configuration file. Each series is a stanza. */
import process from 'node:process';
import type { LocalServer } from '../postgresql/local-server.ts';
import { run } from './programs.ts';
import type { Repository } from './repository.ts';

export interface BackupInfo {
  readonly label: string;
  readonly lsn: { readonly stop: string };
  readonly info: { readonly size: number };
}

export const pgbackrestDirectory = ({ directory }: Repository): string => `${directory}/pgbackrest`;

function storageOf(repository: Repository): Readonly<Record<string, string>> {
  const [{ location, key }, directory] = [repository, pgbackrestDirectory(repository)];
  if ('directory' in location) return { PATH: `${location.directory}/${directory}` };
  const { accessKeyId = '', secretAccessKey = '', region = '', endpoint = '' } = key.s3 ?? {};
  const [{ hostname, port }, authorities] = [new URL(endpoint), process.env['SSL_CERT_FILE']];
  return {
    TYPE: 's3',
    PATH: `/${[location.prefix, directory].filter(Boolean).join('/')}`,
    S3_BUCKET: location.bucket,
    S3_ENDPOINT: hostname,
    S3_REGION: region,
    S3_URI_STYLE: 'path',
    S3_KEY: accessKeyId,
    S3_KEY_SECRET: secretAccessKey,
    STORAGE_PORT: port || '443',
    ...(authorities !== undefined && { STORAGE_CA_FILE: authorities }),
  };
}

/** A server that recovers passes these on to its `restore_command`. */
export function pgbackrestVariables(repository: Repository, series: string, data: string): Record<string, string> {
  const storage = {
    ...storageOf(repository),
    CIPHER_TYPE: 'aes-256-cbc',
    CIPHER_PASS: repository.key.pgbackrestPassword,
  };
  const general = {
    STANZA: series,
    PG1_PATH: data,
    LOG_LEVEL_FILE: 'off',
    LOG_LEVEL_CONSOLE: 'off',
    LOG_LEVEL_STDERR: 'error',
  };
  return Object.fromEntries([
    ...Object.entries(storage).map(([name, value]) => [`PGBACKREST_REPO1_${name}`, value] as const),
    ...Object.entries(general).map(([name, value]) => [`PGBACKREST_${name}`, value] as const),
  ]);
}

/** `data` is the directory to back up or to restore into. */
export const pgbackrest =
  (repository: Repository, server: LocalServer, series: string, data = server.data) =>
  (...args: readonly string[]): Promise<string> =>
    run(['pgbackrest', '--no-config', ...args], {
      user: server.owner,
      env: {
        ...pgbackrestVariables(repository, series, data),
        PGBACKREST_PG1_PORT: server.port,
        PGBACKREST_PG1_SOCKET_PATH: server.socketDirectory,
        PGBACKREST_PG1_USER: server.owner,
        PGBACKREST_COMPRESS_TYPE: 'zst',
        // The default is in /tmp, where any user could take its name.
        PGBACKREST_LOCK_PATH: `${server.socketDirectory}/pgbackrest-${server.port}`,
      },
    });

/** Oldest first. */
export async function backupsIn(tool: ReturnType<typeof pgbackrest>): Promise<readonly BackupInfo[]> {
  const [stanza] = JSON.parse(await tool('info', '--output=json')) as readonly {
    readonly backup: readonly BackupInfo[];
  }[];
  return stanza?.backup ?? [];
}
