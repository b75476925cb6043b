/** The format of `systole backup`: gzip-compressed JSON, whose checksum detects damage. */
import { isAbsolute, normalize } from 'node:path';
import { gunzipSync, gzipSync } from 'node:zlib';
import type { CopyRecord } from '@systole/cib';
import { migrateBackup } from '@systole/cib/migrations';
import { SystoleError } from '@systole/kernel';

const formatName = 'systole-backup';
const formatVersion = 1;
/** Limit on the decompressed size; far larger than any real backup. */
export const archiveBytesMax = 256 * 1024 * 1024;

export interface Ownership {
  readonly mode: number;
  readonly user?: string;
  readonly group?: string;
}

export interface ArchivedEntry extends Ownership {
  /** `settings`: relative to the directory of the configuration file. `secrets`: relative to the secrets directory. */
  readonly place: 'settings' | 'secrets' | 'absolute';
  readonly path: string;
}

export interface ArchivedFile extends ArchivedEntry {
  /** Base64. */
  readonly content: string;
}

export interface Backup {
  readonly cluster: string;
  /** The node on which the backup was made. */
  readonly node: string;
  /** The names of all members. */
  readonly nodes: readonly string[];
  /** ISO 8601. */
  readonly createdAt: string;
  readonly cibVersion: string;
  /** The CIB without its status, as XML. */
  readonly configuration: string;
  /** The records of current copies, by primitive. */
  readonly copies?: Readonly<Record<string, CopyRecord>>;
  /** The node's configuration file, and the directory that it was in. */
  readonly settings: string;
  readonly directory: string;
  readonly files: readonly ArchivedFile[];
  /** The directories that contain the files. */
  readonly directories: readonly ArchivedEntry[];
  readonly settingsOwnership?: Ownership;
  /** The archives of the services' current files and releases, in base64. */
  readonly versions?: readonly string[];
}

export const packBackup = (backup: Backup): Uint8Array =>
  gzipSync(JSON.stringify({ format: `${formatName}/${formatVersion}`, ...backup }));

/** @throws SystoleError `invalid` if the archive is damaged, or was written by a newer release. */
export function unpackBackup(bytes: Uint8Array, name: string): Backup {
  const refuse = (why: string): never => {
    throw new SystoleError('invalid', `${name} ${why}; nothing was restored`);
  };
  if (bytes[0] !== 0x1f || bytes[1] !== 0x8b) refuse('is not a Systole backup');
  let text = '';
  try {
    text = gunzipSync(bytes, { maxOutputLength: archiveBytesMax }).toString('utf8');
  } catch (error) {
    refuse(`is damaged (${(error as Error).message})`);
  }
  const parsed = parseObject(text);
  const [kind, version] = typeof parsed['format'] === 'string' ? parsed['format'].split('/') : [];
  if (kind !== formatName) refuse('is not a Systole backup');
  if (version !== String(formatVersion))
    refuse(`was written by a newer release (format ${kind}/${version}), so upgrade Systole on this machine`);
  const backup = migrateBackup(parsed);
  return isBackup(backup) ? backup : refuse('is damaged (unexpected structure)');
}

function parseObject(text: string): Readonly<Record<string, unknown>> {
  try {
    return (JSON.parse(text) as Readonly<Record<string, unknown>> | null) ?? {};
  } catch {
    return {}; // some other compressed file
  }
}

const isText = (value: unknown): value is string => typeof value === 'string';

function isBackup(value: object): value is Backup {
  const fields = value as Partial<Record<keyof Backup, unknown>>;
  const { cluster, node, nodes, createdAt, cibVersion, configuration, settings, directory } = fields;
  const { files, directories, settingsOwnership, copies = {}, versions = [] } = fields;
  return (
    [cluster, node, createdAt, cibVersion, configuration, settings, directory].every(isText) &&
    Array.isArray(nodes) &&
    nodes.every(isText) &&
    Array.isArray(files) &&
    files.every((file) => isEntry(file) && isText((file as Partial<ArchivedFile>).content)) &&
    typeof copies === 'object' &&
    copies !== null &&
    Object.values(copies).every((one: Partial<CopyRecord> | null) => typeof one?.copies === 'object') &&
    Array.isArray(versions) &&
    versions.every(isText) &&
    Array.isArray(directories) &&
    directories.every(isEntry) &&
    (settingsOwnership === undefined || isOwnership(settingsOwnership))
  );
}

function isOwnership(value: unknown): boolean {
  const { mode, user = '', group = '' } = (value ?? {}) as Partial<Record<keyof Ownership, unknown>>;
  return Number.isInteger(mode) && isText(user) && isText(group);
}

function isEntry(value: unknown): boolean {
  const { place, path } = (value ?? {}) as Partial<Record<keyof ArchivedEntry, unknown>>;
  if (!isText(path) || !isOwnership(value)) return false;
  if (place === 'absolute') return isAbsolute(path);
  const staysInside = !isAbsolute(path) && !normalize(path).startsWith('..');
  return (place === 'settings' || place === 'secrets') && staysInside;
}
