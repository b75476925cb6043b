/** Compares this machine's files with a version, and separates what deploys and packages have changed from local edits. */
import { createHmac, hash } from 'node:crypto';
import type { Drift, FileDifferences } from '@systole/cib';
import { defined } from '@systole/kernel';
import {
  differencesOf,
  emptiedRoots,
  type FileTree,
  isCovered,
  outermostOf,
} from '@systole/services/versions/file-tree';
import { readBootMounts, readMounts } from '../survey/local-state.ts';
import { needArchive, type PublishedFiles, readArchive, readNote, storeNote } from './archives.ts';
import { readTree } from './disk-tree.ts';
import { packagingOf } from './packaged-files.ts';
import { programDataAmong } from './program-data.ts';
import { listedPathsMax, somePaths } from './some-paths.ts';

/** By path, the fingerprints of what the commands of releases have left there. */
interface Deployed {
  readonly paths: Readonly<Record<string, string>>;
}

const fingerprintOf = ({ entries }: FileTree, path: string): string =>
  hash('sha256', JSON.stringify(entries[path] ?? null));

/** Runs a command of a release, and records what it changes among the files of these versions. */
export async function recordingChanges(
  state: string,
  versions: readonly string[],
  succeeds: () => Promise<boolean>,
): Promise<void> {
  const watched: { readonly version: string; readonly before: FileTree }[] = [];
  for (const version of versions) {
    const { files } = (await readArchive(state, version)) ?? {};
    const before = files && (await readableTree(files.roots));
    if (before !== undefined) watched.push({ version, before });
  }
  if (!(await succeeds())) return;
  for (const { version, before } of watched) {
    const after = await readableTree(before.roots);
    const changed = after === undefined ? [] : differencesOf(before, after);
    if (after === undefined || changed.length === 0) continue;
    const { paths = {} } = (await readNote<Deployed>(state, version, 'deployed')) ?? {};
    const added = Object.fromEntries(changed.map(({ path }) => [path, fingerprintOf(after, path)]));
    await storeNote(state, version, 'deployed', { paths: { ...paths, ...added } } satisfies Deployed);
  }
}

/** Files that cannot be read must not fail a deploy. `findDrift` reports that error. */
const readableTree = (roots: readonly string[]): Promise<FileTree | undefined> =>
  readTree(roots).catch(() => undefined);

/** The paths that differ from the version because of a deploy or a package upgrade. */
export async function updatedPaths(
  state: string,
  version: string,
  files: FileTree,
  disk: FileTree,
): Promise<readonly string[]> {
  const { paths: deployed = {} } = (await readNote<Deployed>(state, version, 'deployed')) ?? {};
  const differing = differencesOf(files, disk).map(({ path }) => path);
  const isDeployed = (path: string): boolean => deployed[path] === fingerprintOf(disk, path);
  const rewritten = differing.filter(
    (path) => !isDeployed(path) && disk.entries[path]?.content !== files.entries[path]?.content,
  );
  const packaging = await packagingOf(disk, rewritten);
  const candidates = differing.filter((path) => isDeployed(path) || packaging.get(path) === 'installed');
  const data = await programDataAmong(disk, candidates);
  const updated = new Set(candidates.filter((path) => !data.includes(path)));
  // A directory goes with its contents.
  for (const path of differing.toReversed()) {
    const inside = differing.filter((one) => one.startsWith(`${path}/`));
    if (inside.some((one) => !updated.has(one))) updated.delete(path);
    else if (inside.length > 0 && files.entries[path] === undefined) updated.add(path);
  }
  return [...updated].toSorted();
}

/** Why the files of a version count as lost on this machine, if they do. `isExpected` selects the paths that may be absent. */
export async function lossOf(
  files: FileTree,
  disk: FileTree,
  isExpected: (path: string) => boolean = () => false,
): Promise<string | undefined> {
  const mounted = new Set((await readMounts()).map(({ point }) => point));
  const absent = Object.keys(files.entries).filter((path) => disk.entries[path] === undefined && !isExpected(path));
  const unmounted = [...(await readBootMounts())].find(
    (point) => !mounted.has(point) && absent.some((path) => isCovered(path, [point])),
  );
  if (unmounted !== undefined) return `${unmounted} is not mounted`;
  const emptied = emptiedRoots(files, disk, isExpected);
  return emptied.length === 0 ? undefined : `all or most files of ${somePaths(emptied)} are missing`;
}

/** The digest is the same on all nodes that have the same differences. Its key is secret, because the CIB is not. */
export function summaryOf(files: PublishedFiles, disk: FileTree, all: readonly string[]): FileDifferences | undefined {
  const paths = outermostOf(all);
  if (paths.length === 0) return undefined;
  const digest = createHmac('sha256', files.salt)
    .update(JSON.stringify(all.map((path) => [path, disk.entries[path]])))
    .digest('hex');
  return { paths: paths.slice(0, listedPathsMax), count: paths.length, digest: digest.slice(0, 12) };
}

export async function findDrift(
  state: string,
  version: string,
): Promise<Drift & { readonly roots: readonly string[] }> {
  const files = await needArchive(state, version, 'files');
  const disk = await readTree(files.roots);
  const updated = await updatedPaths(state, version, files, disk);
  const edited = differencesOf(files, disk).filter(({ path }) => !updated.includes(path));
  const isIncomplete = edited.some(({ change }) => change === 'removed');
  return {
    roots: files.roots,
    ...defined({
      drift: summaryOf(
        files,
        disk,
        edited.map(({ path }) => path),
      ),
      updated: summaryOf(files, disk, updated),
      loss: isIncomplete ? await lossOf(files, disk, (path) => updated.includes(path)) : undefined,
    }),
    ...(isIncomplete && { isIncomplete }),
  };
}
