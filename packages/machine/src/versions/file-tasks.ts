/** Creates, installs and undoes the versions of a service's files on this machine. */
import { hash } from 'node:crypto';
import { readFile, realpath } from 'node:fs/promises';
import { dirname, join, normalize, resolve } from 'node:path';
import process from 'node:process';
import type { NewVersion } from '@systole/api';
import type { SavedFiles, VersionReport } from '@systole/cib';
import { ignoreCodes, listed } from '@systole/kernel';
import type { FilesInstallation, NewFiles, VersionOf } from '@systole/procedures/task';
import {
  differencesOf,
  emptyTree,
  type FileTree,
  isCovered,
  nextTree,
  outermostOf,
  planInstall,
  treeBefore,
} from '@systole/services/versions/file-tree';
import { parentsOf } from '../system/parents.ts';
import { reloadUnits } from '../system/systemctl.ts';
import {
  archiveDirectory,
  needArchive,
  packArchive,
  readArchive,
  storeArchive,
  unpackArchive,
  versionOf,
} from './archives.ts';
import { applyChanges, ownerOf, readParents, readTree } from './disk-tree.ts';

/** The report of a node is stored in the CIB. */
const listedPathsMax = 5;

/** They identify the machine or the node, so no root may contain them. */
const ownFiles = ['/etc/passwd', '/etc/shadow', '/etc/hostname', '/etc/machine-id', '/etc/fstab'];
/** No root may be in them either. */
const ownDirectories = ['/etc/systole', '/proc', '/sys', '/dev', '/run'];
/** Packages install these on every node. */
const packaged = ['/usr', '/lib', '/bin', '/sbin', '/dev', '/run', '/var/log', '/etc/alternatives'];

export const isUnitFile = (path: string): boolean =>
  /^(?:\/etc|(?:\/usr(?:\/local)?)?\/lib)\/systemd\/system\//.test(path);

export interface FilesOutcome {
  /** The paths that differ from what a running instance has read. */
  readonly changed: readonly string[];
  readonly saved?: SavedFiles;
}

/** What the undo of a version needs. */
interface Snapshot {
  readonly before: FileTree;
  /** The local edits that the version has published. */
  readonly edits: readonly string[];
}

const some = (paths: readonly string[]): string =>
  listed([
    ...paths.slice(0, listedPathsMax),
    ...(paths.length > listedPathsMax ? [`${paths.length - listedPathsMax} more`] : []),
  ]);

const treeOf = async (state: string, version: string | undefined): Promise<FileTree> =>
  (await readArchive(state, version))?.files ?? emptyTree;

function needAllowed(root: string, state: string): void {
  const directories = [...ownDirectories, state];
  if (root !== normalize(root)) throw new Error(`${root} is not a plain path; specify ${normalize(root)}`);
  const own = root === '/' ? root : [...ownFiles, ...directories].find((path) => isCovered(path, [root]));
  if (own !== undefined || isCovered(root, directories))
    throw new Error(
      `${root} cannot be published, because ${own ?? 'it'} is specific to each node; list only the service's own files`,
    );
}

function linkWarnings({ roots, entries }: FileTree, changes: NewVersion['changes']): readonly string[] {
  const leaving = changes.flatMap(({ path }) => {
    const { type, content = '' } = entries[path] ?? {};
    const target = resolve(dirname(path), content);
    return type === 'link' && !isCovered(target, [...roots, ...packaged]) ? `${path} → ${target}` : [];
  });
  return leaving.length === 0
    ? []
    : [`the targets of these links are not copied, unless you add them to --files: ${some(leaving)}`];
}

export async function createFiles(state: string, request: NewFiles): Promise<NewVersion> {
  const { paths, read, current, replacesEdits = false, isDryRun } = request;
  const roots = outermostOf(paths);
  for (const root of roots) needAllowed(root, state);
  const previous = (await readArchive(state, current))?.files;
  if (previous === undefined && !roots.every((root) => isCovered(root, read)))
    throw new Error('this node does not have the current version yet; see systole status');
  const disk = await readTree(roots);
  const missing = read.find(
    (path) => disk.entries[path] === undefined && (roots.includes(path) || !previous?.entries[path]),
  );
  if (missing !== undefined)
    throw new Error(`${missing} does not exist; run the command on the node that has the files`);
  const tree = nextTree(previous ?? emptyTree, disk, read);
  const files = { ...tree, parents: await readParents(roots), replacesEdits };
  const bytes = packArchive({ files });
  if (!isDryRun) await storeArchive(state, bytes);
  const changes = differencesOf(previous ?? emptyTree, tree);
  const digest = hash('sha256', JSON.stringify([current, files]));
  return { version: versionOf(bytes), changes, warnings: linkWarnings(tree, changes), digest };
}

/** @throws Error if the installation could not finish. */
async function planned(state: string, { version, from, isMixed }: FilesInstallation) {
  const [previous, files] = [await treeOf(state, from), await needArchive(state, version, 'files')];
  const disk = await readTree(files.roots);
  const changes = planInstall(disk, previous, files, files.replacesEdits || isMixed);
  for (const { path, entry } of changes) if (entry !== undefined) await ownerOf(path, entry);
  return { previous, files, disk, changes };
}

/** @throws Error if the version would replace a local edit without `--force`. */
export async function rehearseFiles(state: string, installation: FilesInstallation): Promise<void> {
  const { files, changes } = await planned(state, installation);
  const edits = changes.flatMap(({ path, replaces }) => (replaces === 'edited' ? path : []));
  if (edits.length > 0 && !files.replacesEdits)
    throw new Error(
      `local edits of ${some(edits)} would be overwritten. Merge them, or use --force, which keeps a copy`,
    );
}

/** Keeps the files as they are on the disk, where only root can read them. */
async function saveCopies(
  state: string,
  { service, version }: VersionOf,
  { entries }: FileTree,
  paths: readonly string[],
  reason: SavedFiles['reason'],
): Promise<Pick<FilesOutcome, 'saved'>> {
  const root = join(await realpath(state), 'replaced-files');
  const directory = join(root, `${service}-${version}${reason === 'rejected' ? '-rejected' : ''}`);
  const owner = { user: `${process.geteuid?.()}`, group: `${process.getegid?.()}` };
  const copies = paths.flatMap((path) => {
    const entry = entries[path];
    if (entry === undefined || entry.type === 'directory') return [];
    return { path: join(directory, path), entry: { ...entry, ...owner, mode: entry.mode & 0o777 } };
  });
  if (copies.length === 0) return {};
  const parents = [...new Set(copies.flatMap(({ path }) => parentsOf(path)))]
    .filter((path) => isCovered(path, [root]))
    .map((path) => ({ path, entry: { type: 'directory', mode: 0o700, content: '', ...owner } as const }));
  // An earlier attempt may have kept a link where this one needs a directory.
  await applyChanges(service, [...parents, ...copies], [root]);
  return { saved: { directory, reason, version } };
}

const snapshotName = (version: string): string => `${version}.before`;

async function readSnapshot(state: string, version: string): Promise<Snapshot | undefined> {
  const bytes = await readFile(join(archiveDirectory(state), snapshotName(version))).catch(ignoreCodes('ENOENT'));
  return bytes && unpackArchive<Snapshot>(bytes);
}

async function outcomeOf(changed: readonly string[], copies: Pick<FilesOutcome, 'saved'>): Promise<FilesOutcome> {
  if (changed.some(isUnitFile)) await reloadUnits();
  return { changed: [...new Set(changed)], ...copies };
}

export async function installFiles(state: string, installation: FilesInstallation): Promise<FilesOutcome> {
  const { version, isTrial } = installation;
  const { previous, files, disk, changes } = await planned(state, installation);
  if (isTrial && (await readSnapshot(state, version)) === undefined) {
    const before = treeBefore(disk, previous, files);
    const snapshot: Snapshot = { before, edits: differencesOf(before, disk).map(({ path }) => path) };
    await storeArchive(state, packArchive(snapshot), snapshotName(version));
  }
  const replaced = changes.flatMap(({ path, replaces }) => (replaces === undefined ? [] : path));
  const reason = changes.some(({ replaces }) => replaces === 'edited') ? 'edited' : 'existing';
  const copies = await saveCopies(state, installation, disk, replaced, reason);
  await applyChanges(installation.service, changes, files.roots, files.parents);
  const published = differencesOf(previous, files).filter(({ path }) => isCovered(path, previous.roots));
  return await outcomeOf(
    [...changes, ...published].map(({ path }) => path),
    copies,
  );
}

/** Undefined if the installation had not begun. */
export async function undoFiles(state: string, subject: VersionOf): Promise<FilesOutcome | undefined> {
  const snapshot = await readSnapshot(state, subject.version);
  if (snapshot === undefined) return undefined;
  const { before, edits } = snapshot;
  const [files, disk] = [await needArchive(state, subject.version, 'files'), await readTree(before.roots)];
  const changes = planInstall(disk, files, before, false);
  const lost = changes.flatMap(({ path, replaces }) => (replaces !== undefined || edits.includes(path) ? path : []));
  const copies = await saveCopies(state, subject, disk, lost, 'rejected');
  await applyChanges(subject.service, changes, before.roots);
  return await outcomeOf(
    differencesOf(files, before).map(({ path }) => path),
    copies,
  );
}

export async function findDrift(
  state: string,
  version: string,
): Promise<{ roots: readonly string[]; drift?: VersionReport['drift'] }> {
  const files = await needArchive(state, version, 'files');
  const paths = outermostOf(differencesOf(files, await readTree(files.roots)).map(({ path }) => path));
  return {
    roots: files.roots,
    ...(paths.length > 0 && { drift: { paths: paths.slice(0, listedPathsMax), count: paths.length } }),
  };
}
