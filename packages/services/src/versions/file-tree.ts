/** The files of a version or of a disk as data, and the changes that turn one into another. */
import type { NewVersion } from '@systole/api';

export interface Entry {
  readonly type: 'file' | 'directory' | 'link';
  readonly mode: number;
  /** Names, because IDs differ between machines. An ID without a name is a number. */
  readonly user: string;
  readonly group: string;
  /** A file's content in base64, or a link's target. */
  readonly content: string;
}

export interface FileTree {
  /** The paths of `--files`. */
  readonly roots: readonly string[];
  /** By absolute path. The parent of every entry but a root is a directory entry. */
  readonly entries: Readonly<Record<string, Entry>>;
}

export const emptyTree: FileTree = { roots: [], entries: {} };

/** Configuration is far smaller. Every member stores each version, and reads it into memory. */
export const treeLimits = { bytes: 16 * 1024 * 1024, entries: 5000 } as const;

/** How many versions before the current one the nodes keep. */
export const keptVersionsMax = 10;

export const isCovered = (path: string, roots: readonly string[]): boolean =>
  roots.some((root) => path === root || path.startsWith(`${root}/`));

export const outermostOf = (paths: readonly string[]): readonly string[] =>
  [...new Set(paths)].filter((path) => !paths.some((other) => other !== path && isCovered(path, [other]))).toSorted();

/** The paths that are in both sets of roots. */
export const sharedPaths = (a: readonly string[], b: readonly string[]): readonly string[] =>
  outermostOf([...a.filter((path) => isCovered(path, b)), ...b.filter((path) => isCovered(path, a))]);

const parentOf = (path: string): string => path.slice(0, path.lastIndexOf('/'));

export const isSameEntry = (a: Entry | undefined, b: Entry | undefined): boolean =>
  a?.type === b?.type &&
  a?.mode === b?.mode &&
  a?.user === b?.user &&
  a?.group === b?.group &&
  a?.content === b?.content;

/** Parents come before their children. */
const pathsOf = (...trees: readonly FileTree[]): readonly string[] =>
  [...new Set(trees.flatMap(({ entries }) => Object.keys(entries)))].toSorted();

/** Within the roots of `after`. The files of a root that was dropped stay where they are. */
export const differencesOf = (before: FileTree, after: FileTree): NewVersion['changes'] =>
  pathsOf(before, after)
    .filter((path) => isCovered(path, after.roots) && !isSameEntry(before.entries[path], after.entries[path]))
    .map((path) => {
      if (before.entries[path] === undefined) return { path, change: 'added' };
      return { path, change: after.entries[path] === undefined ? 'removed' : 'changed' };
    });

/** The roots that have fewer than half as many files as in the version. Files that were only renamed are no loss. */
export function emptiedRoots(
  version: FileTree,
  disk: FileTree,
  isExpected: (absent: string) => boolean,
): readonly string[] {
  const filesIn = ({ entries }: FileTree, root: string): readonly string[] =>
    Object.keys(entries).filter((path) => isCovered(path, [root]) && entries[path]?.type !== 'directory');
  return version.roots.filter(
    (root) => 2 * filesIn(disk, root).length < filesIn(version, root).filter((path) => !isExpected(path)).length,
  );
}

/** Drops the entries that have lost their directory. */
function connected(roots: readonly string[], entryAt: (path: string) => Entry | undefined, paths: readonly string[]) {
  const entries: Record<string, Entry> = {};
  for (const path of paths) {
    const entry = entryAt(path);
    if (entry !== undefined && (roots.includes(path) || entries[parentOf(path)]?.type === 'directory'))
      entries[path] = entry;
  }
  return { roots, entries };
}

/** The current version, with the paths in `read` taken from the disk, and the directories that these need. */
export function nextTree(current: FileTree, disk: FileTree, read: readonly string[]): FileTree {
  const isNeeded = (path: string): boolean =>
    current.entries[path]?.type !== 'directory' && read.some((one) => isCovered(one, [path]));
  const entryAt = (path: string): Entry | undefined =>
    (isCovered(path, read) || isNeeded(path) ? disk : current).entries[path];
  return connected(disk.roots, entryAt, pathsOf(current, disk));
}

export interface FileChange {
  readonly path: string;
  /** Undefined removes the path. */
  readonly entry: Entry | undefined;
  /** What the disk has there is in neither version: a local edit, or a file that preceded the first version of its root. */
  readonly replaces?: 'edited' | 'existing';
}

/**
 * Changes only what differs between the two versions, so that an unrelated local edit stays, unless `replacesEdits` is set. Repeating
 * it after an interruption completes it. Parents come first.
 */
export function planInstall(
  disk: FileTree,
  from: FileTree,
  to: FileTree,
  replacesEdits: boolean,
): readonly FileChange[] {
  const paths = pathsOf(disk, from, to).filter((path) => isCovered(path, to.roots));
  const isNew = (path: string): boolean =>
    replacesEdits || !isCovered(path, from.roots) || !isSameEntry(from.entries[path], to.entries[path]);
  const needed = new Set<string>();
  for (const path of paths.toReversed())
    if (to.entries[path] !== undefined && (isNew(path) || needed.has(path))) needed.add(parentOf(path));
  const isTaken = (path: string): boolean =>
    isNew(path) || (needed.has(path) && disk.entries[path]?.type !== 'directory');
  const { entries } = connected(to.roots, (path) => (isTaken(path) ? to : disk).entries[path], paths);
  return paths
    .filter((path) => !isSameEntry(disk.entries[path], entries[path]))
    .map((path) => {
      const found = disk.entries[path];
      const isKnown = found === undefined || isSameEntry(found, from.entries[path]);
      const replaces = isCovered(path, from.roots) ? 'edited' : 'existing';
      return { path, entry: entries[path], ...(!isKnown && { replaces }) };
    });
}

/** What an undo restores: the disk as it is, but with the previous version of the edits that are being published. */
export function treeBefore(disk: FileTree, from: FileTree, to: FileTree): FileTree {
  const isPublished = (path: string): boolean =>
    isCovered(path, from.roots) &&
    isSameEntry(disk.entries[path], to.entries[path]) &&
    !isSameEntry(from.entries[path], to.entries[path]);
  return connected(to.roots, (path) => (isPublished(path) ? from : disk).entries[path], pathsOf(disk, from));
}
