/** The archives of versions in a node's state directory: compressed JSON, named after its digest. Only root can read them. */
import { createHash, randomBytes } from 'node:crypto';
import { mkdir, readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { zstdCompressSync, zstdDecompressSync } from 'node:zlib';
import type { KeptVersion, Release } from '@systole/api';
import { ignoreCodes } from '@systole/kernel';
import { replaceFile } from '@systole/linux/system/replace-file';
import type { Entry, FileTree } from '@systole/services/versions/file-tree';

const format = 'systole-version/1';

export interface PublishedFiles extends FileTree {
  /** The directories above the roots. They are only created, and never changed. */
  readonly parents: Readonly<Record<string, Entry>>;
  readonly replacesEdits: boolean;
  readonly replacesExisting?: boolean;
  /** By new link, its target outside the roots, which every node must have. */
  readonly targets?: Readonly<Record<string, string>>;
  /** A deploy or an upgrade has made its changes on every node, so there is nothing to load or to undo. */
  readonly isAdopted?: true;
  readonly origin?: Omit<KeptVersion, 'version'>;
  /** The versions before it that the nodes keep, newest first. */
  readonly earlier?: readonly KeptVersion[];
  /** That of its archive. */
  readonly salt: string;
}

export interface Archive {
  readonly files?: PublishedFiles;
  /** If there are several services, `services` names them, and `tested` those for which `test` must pass. */
  readonly release?: Release & { readonly services?: readonly string[]; readonly tested?: readonly string[] };
}

export const archiveDirectory = (state: string): string => join(state, 'versions');

export const versionOf = (bytes: Uint8Array): string => createHash('sha256').update(bytes).digest('hex').slice(0, 12);

/** The random value keeps the version, which is public, from revealing a short secret. */
export const packArchive = (content: object): Buffer =>
  zstdCompressSync(JSON.stringify({ format, salt: randomBytes(16).toString('hex'), ...content }));

function unpackArchive<Content>(bytes: Uint8Array): Content {
  const content = JSON.parse(zstdDecompressSync(bytes).toString()) as Content & { readonly format: string };
  if (content.format !== format) throw new Error(`a later release has stored this version (${content.format})`);
  return content;
}

export async function storeArchive(state: string, bytes: Uint8Array, name = versionOf(bytes)): Promise<void> {
  await mkdir(archiveDirectory(state), { recursive: true, mode: 0o700 });
  await replaceFile(join(archiveDirectory(state), name), bytes, 0o600);
}

export const deleteArchive = (state: string, version: string): Promise<void> =>
  rm(join(archiveDirectory(state), version), { force: true });

/** Undefined if this node does not have it. A damaged archive is deleted, so that it is fetched again. */
export async function archiveBytes(state: string, version: string): Promise<Buffer | undefined> {
  const path = join(archiveDirectory(state), version);
  const bytes = await readFile(path).catch(ignoreCodes('ENOENT'));
  if (bytes === undefined || versionOf(bytes) === version) return bytes;
  await rm(path, { force: true });
  return undefined;
}

export async function readArchive(state: string, version: string | undefined): Promise<Archive | undefined> {
  const bytes = version === undefined ? undefined : await archiveBytes(state, version);
  if (bytes === undefined) return undefined;
  const { files, salt, ...others } = unpackArchive<Archive & { readonly salt: string }>(bytes);
  return { ...others, ...(files && { files: { ...files, salt } }) };
}

/** What only this node knows about a version. It is deleted together with the archive. */
type NoteKind = 'before' | 'deployed';

export const storeNote = (state: string, version: string, kind: NoteKind, note: object): Promise<void> =>
  storeArchive(state, packArchive(note), `${version}.${kind}`);

export async function readNote<Note>(state: string, version: string, kind: NoteKind): Promise<Note | undefined> {
  const bytes = await readFile(join(archiveDirectory(state), `${version}.${kind}`)).catch(ignoreCodes('ENOENT'));
  return bytes && unpackArchive<Note>(bytes);
}

export async function needArchive<Kind extends keyof Archive>(
  state: string,
  version: string,
  kind: Kind,
): Promise<NonNullable<Archive[Kind]>> {
  const content = (await readArchive(state, version))?.[kind];
  if (content === undefined) throw new Error(`version ${version} is missing from ${archiveDirectory(state)}`);
  return content;
}
