/** Installs and undoes the versions of a service's files on this machine. */
import { realpath, stat } from 'node:fs/promises';
import { join } from 'node:path';
import process from 'node:process';
import type { SavedFiles } from '@systole/cib';
import type { FilesInstallation, VersionOf } from '@systole/procedures/task';
import {
  differencesOf,
  emptyTree,
  type FileChange,
  type FileTree,
  isCovered,
  isSameEntry,
  planInstall,
  treeBefore,
} from '@systole/services/versions/file-tree';
import { ifPresent } from '../survey/local-state.ts';
import { parentsOf } from '../system/parents.ts';
import { reloadUnits } from '../system/systemctl.ts';
import { needArchive, type PublishedFiles, readArchive, readNote, storeNote } from './archives.ts';
import { applyChanges, ownerOf, readTree } from './disk-tree.ts';
import { lossOf } from './drift.ts';
import { packagingOf } from './packaged-files.ts';
import { isIssuedFile, programDataAmong } from './program-data.ts';
import { somePaths } from './some-paths.ts';

export const isUnitFile = (path: string): boolean =>
  /^(?:\/etc|(?:\/usr(?:\/local)?)?\/lib)\/systemd\/system\//.test(path);

export interface FilesOutcome {
  /** The paths that differ from what a running instance has read. */
  readonly changed: readonly string[];
  /** The instance need not even be reloaded. */
  readonly isLoaded?: true;
  readonly saved?: SavedFiles;
}

/** What the undo of a version needs. */
interface Snapshot {
  readonly before: FileTree;
  /** The local edits that the version has published. */
  readonly edits: readonly string[];
}

const treeOf = async (state: string, version: string | undefined): Promise<FileTree> =>
  (await readArchive(state, version))?.files ?? emptyTree;

const replacedBy = (changes: readonly FileChange[]): readonly string[] =>
  changes.flatMap(({ path, replaces }) => (replaces === undefined ? [] : path));

/** A directory stays with the files in it. */
const sparing = (changes: readonly FileChange[], kept: readonly string[]): readonly FileChange[] =>
  changes.filter(({ path }) => !kept.some((one) => isCovered(one, [path])));

/** @throws Error if the installation could not finish, or would write into a missing mount or over a program's data. */
async function planned(state: string, { version, from, isTrial, isMixed, keepsData }: FilesInstallation) {
  const [previous, files] = [await treeOf(state, from), await needArchive(state, version, 'files')];
  const disk = await readTree(files.roots);
  const replacesEdits = files.replacesEdits || isMixed;
  const loss = replacesEdits ? undefined : await lossOf(previous, disk, (path) => files.entries[path] === undefined);
  if (loss !== undefined) throw new Error(loss);
  const all = planInstall(disk, previous, files, replacesEdits);
  // The operator decides about the first version of a path only for the nodes that are online.
  const isNamed = ({ path }: FileChange): boolean =>
    isCovered(path, previous.roots) ? !isSameEntry(previous.entries[path], files.entries[path]) : isTrial;
  const unnamed = keepsData ? all.filter((one) => !isNamed(one)) : [];
  const ownDirectories = unnamed.filter(({ path, entry }) => !entry && disk.entries[path]?.type === 'directory');
  const changes = sparing(all, replacedBy([...(await foreignFiles(state, files, disk, unnamed)), ...ownDirectories]));
  for (const { path, entry } of changes) if (entry !== undefined) await ownerOf(path, entry);
  const data = await programDataAmong(disk, replacedBy(changes));
  if (data.length > 0)
    throw new Error(
      `${somePaths(data)} would be replaced, but has a program's data. Move it out of the paths of --files`,
    );
  return { previous, files, disk, changes };
}

/** The replaced files whose content is neither a published version nor a package's own, so that it would be lost. */
async function foreignFiles(
  state: string,
  files: PublishedFiles,
  disk: FileTree,
  changes: readonly FileChange[],
): Promise<readonly FileChange[]> {
  const hasContent = ({ entries }: FileTree, path: string): boolean =>
    entries[path]?.type === disk.entries[path]?.type && entries[path]?.content === disk.entries[path]?.content;
  // Before the first version of a path, only contents count. Afterwards, a different mode or owner is an edit too.
  const isIn = (tree: FileTree, { path, replaces }: FileChange): boolean =>
    replaces === 'edited' ? isSameEntry(tree.entries[path], disk.entries[path]) : hasContent(tree, path);
  let foreign = changes.filter(
    (one) =>
      one.replaces === 'edited' ||
      (one.replaces === 'existing' && disk.entries[one.path]?.type !== 'directory' && !isIn(files, one)),
  );
  for (const { version } of files.earlier ?? []) {
    const tree = foreign.length === 0 ? emptyTree : await treeOf(state, version);
    foreign = foreign.filter((one) => !isIn(tree, one));
  }
  const packaging = await packagingOf(disk, replacedBy(foreign));
  return foreign.filter(({ path, replaces }) =>
    replaces === 'edited' ? packaging.get(path) !== 'installed' : !packaging.has(path),
  );
}

/** @throws Error if, without `--force`, the version would replace a foreign file, or leave a link without its target. */
export async function rehearseFiles(state: string, installation: FilesInstallation): Promise<void> {
  const { files, disk, changes } = await planned(state, installation);
  if (files.replacesEdits) return;
  const foreign = await foreignFiles(state, files, disk, changes);
  const edits = replacedBy(foreign.filter(({ replaces }) => replaces === 'edited'));
  if (edits.length > 0)
    throw new Error(
      `local edits of ${somePaths(edits)} would be overwritten. Merge them, or use --force, which keeps a copy`,
    );
  if (files.replacesExisting === true) return;
  if (foreign.length > 0)
    throw new Error(
      `${somePaths(replacedBy(foreign))} would be replaced or deleted, but did not come from a package or a publish. Run the command on the node that has the right files, or use --force, which keeps a copy`,
    );
  // In a dry run, another service of the same stack file may have yet to publish the targets.
  if (!installation.isTrial) return;
  const broken: string[] = [];
  for (const [link, target] of Object.entries(files.targets ?? {}))
    if ((await ifPresent(stat(target))) === undefined) broken.push(`${link} → ${target}`);
  if (broken.length > 0)
    throw new Error(
      `the targets of these links do not exist: ${somePaths(broken)}. Install them, add them to --files, or use --force`,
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

async function outcomeOf(changed: readonly string[], copies: Pick<FilesOutcome, 'saved'>): Promise<FilesOutcome> {
  if (changed.some(isUnitFile)) await reloadUnits();
  return { changed: [...new Set(changed)], ...copies };
}

export async function installFiles(state: string, installation: FilesInstallation): Promise<FilesOutcome> {
  const { version, isTrial } = installation;
  const { previous, files, disk, changes } = await planned(state, installation);
  if (isTrial && (await readNote(state, version, 'before')) === undefined) {
    const before = files.isAdopted ? disk : treeBefore(disk, previous, files);
    const snapshot: Snapshot = { before, edits: differencesOf(before, disk).map(({ path }) => path) };
    await storeNote(state, version, 'before', snapshot);
  }
  const foreign = await foreignFiles(state, files, disk, changes);
  // The operator has not confirmed what a node replaces when it catches up.
  const reason = foreign.some(({ replaces }) => replaces === 'edited' || !isTrial) ? 'edited' : 'existing';
  const copies = await saveCopies(state, installation, disk, replacedBy(changes), reason);
  await applyChanges(installation.service, changes, files.roots, files.parents);
  if (files.isAdopted && changes.length === 0) return { changed: [], isLoaded: true };
  const published = differencesOf(previous, files).filter(({ path }) => isCovered(path, previous.roots));
  return await outcomeOf(
    [...changes, ...published].map(({ path }) => path),
    copies,
  );
}

/** Undefined if the installation had not begun. What a program has written since then stays, and so do new keys and certificates. */
export async function undoFiles(state: string, subject: VersionOf): Promise<FilesOutcome | undefined> {
  const snapshot = await readNote<Snapshot>(state, subject.version, 'before');
  if (snapshot === undefined) return undefined;
  const { before, edits } = snapshot;
  const [files, disk] = [await needArchive(state, subject.version, 'files'), await readTree(before.roots)];
  const all = planInstall(disk, files, before, false);
  const data = await programDataAmong(disk, replacedBy(all));
  const issued = all.flatMap(({ path, entry }) => (entry === undefined && isIssuedFile(path) ? path : []));
  const changes = sparing(all, [...data, ...issued]);
  const lost = changes.flatMap(({ path, replaces }) => (replaces !== undefined || edits.includes(path) ? path : []));
  const copies = await saveCopies(state, subject, disk, lost, 'rejected');
  await applyChanges(subject.service, changes, before.roots);
  if (files.isAdopted && changes.length === 0) return { changed: [], isLoaded: true };
  return await outcomeOf(
    differencesOf(files, before).map(({ path }) => path),
    copies,
  );
}
