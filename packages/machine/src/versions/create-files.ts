/** Creates a version of a service's files: from this machine's disk, or from an earlier version. */
import { hash } from 'node:crypto';
import { stat } from 'node:fs/promises';
import { dirname, normalize, resolve } from 'node:path';
import type { KeptVersion, NewVersion } from '@systole/api';
import { defined } from '@systole/kernel';
import { extendedAttributes } from '@systole/linux/native/extended-attributes';
import type { NewFiles } from '@systole/procedures/task';
import {
  differencesOf,
  emptyTree,
  type FileTree,
  isCovered,
  keptVersionsMax,
  nextTree,
  outermostOf,
  sharedPaths,
} from '@systole/services/versions/file-tree';
import { ifPresent } from '../survey/local-state.ts';
import { needArchive, packArchive, type PublishedFiles, readArchive, storeArchive, versionOf } from './archives.ts';
import { readParents, readTree } from './disk-tree.ts';
import { lossOf, summaryOf, updatedPaths } from './drift.ts';
import { certbotDirectory, looksLikeDatabase, openForWriting, possiblyWritten } from './program-data.ts';
import { somePaths } from './some-paths.ts';

/** Systole's own configuration, and the file systems of the kernel. */
const reserved = ['/etc/systole', '/proc', '/sys', '/dev', '/run'];
/** What is here may exist only where a service has run. */
const volatile = ['/dev', '/proc', '/run', '/var/run', '/var/log'];

type Changes = NewVersion['changes'];

function needAllowed(root: string, state: string): void {
  const directories = [...reserved, state];
  if (root !== normalize(root)) throw new Error(`${root} is not a plain path; specify ${normalize(root)}`);
  const own = root === '/' ? root : directories.find((path) => isCovered(path, [root]));
  if (own !== undefined || isCovered(root, directories))
    throw new Error(
      `${root} cannot be published, because ${own ?? 'it'} is specific to each node; list only the service's own files`,
    );
}

/** Where there is only a suspicion, the operator can name the file. */
async function needNoData(disk: FileTree, previous: FileTree, changes: Changes, request: NewFiles): Promise<void> {
  const { read, keepsData, replacesExisting = false } = request;
  const paths = changes.map(({ path }) => path);
  const elsewhere = 'Keep data outside --files, and replicate it with --data';
  const open = await openForWriting(disk, paths);
  if (open.length > 0)
    throw new Error(`a program is writing to ${somePaths(open)}, so that cannot be published. ${elsewhere}`);
  const databases = paths.filter((path) => looksLikeDatabase(disk, path) && !read.includes(path));
  if (databases.length > 0 && !replacesExisting)
    throw new Error(
      `${somePaths(databases)} may be a database, so it is not published. ${elsewhere}. If no program writes to it, ${
        databases.every((path) => isCovered(path, previous.roots)) ? 'name it in the command' : 'use --force'
      }`,
    );
  const published = paths.filter((path) => isCovered(path, previous.roots));
  const doubtful = keepsData ? possiblyWritten(disk, published, read) : [];
  if (doubtful.length > 0)
    throw new Error(
      `the service stores data, and may have written ${somePaths(doubtful)}. Name the files that you have edited: systole service publish SERVICE PATH …; or, if the program writes them, list only its configuration in --files`,
    );
}

/** Each node's own policy sets the security labels. */
const isLabel = (name: string): boolean => name.startsWith('security.') && name !== 'security.capability';

/** A copy without its ACL could have wider permissions than the original. */
async function needNoAttributes({ entries }: FileTree, changes: Changes): Promise<void> {
  const attributesOf = await extendedAttributes();
  const affected = changes.flatMap(({ path }) => {
    const names = entries[path] === undefined ? [] : [...attributesOf(Buffer.from(path)).keys()];
    const [name] = names.filter((one) => !isLabel(one));
    return name === undefined ? [] : `${path} (${name})`;
  });
  if (affected.length > 0)
    throw new Error(
      `ACLs and extended attributes cannot be published: ${somePaths(affected)}. Remove them with "setfacl -b" or "setfattr -x", and grant access with the owner, group and mode`,
    );
}

/** By link, the targets outside the version that this machine has, and that every other one therefore needs. */
async function linkTargets({ roots, entries }: FileTree, changes: Changes): Promise<Readonly<Record<string, string>>> {
  const targets: Record<string, string> = {};
  for (const { path } of changes) {
    const { type, content = '' } = entries[path] ?? {};
    const target = resolve(dirname(path), content);
    if (type === 'link' && !isCovered(target, [...roots, ...volatile]) && (await ifPresent(stat(target))) !== undefined)
      targets[path] = target;
  }
  return targets;
}

type Content = Omit<PublishedFiles, 'replacesEdits' | 'salt'>;

async function fromDisk(roots: readonly string[], current: PublishedFiles | undefined, request: NewFiles) {
  const { read, replacesEdits } = request;
  if (current === undefined && !roots.every((root) => isCovered(root, read)))
    throw new Error('this node does not have the current version yet; see systole status');
  const [previous, disk] = [current ?? emptyTree, await readTree(roots)];
  const missing = read.find(
    (path) => disk.entries[path] === undefined && (roots.includes(path) || !previous.entries[path]),
  );
  if (missing !== undefined)
    throw new Error(`${missing} does not exist; run the command on the node that has the files`);
  const tree = nextTree(previous, disk, read);
  const loss = await lossOf(previous, tree, (path) => !isCovered(path, roots));
  if (loss !== undefined && replacesEdits !== true)
    throw new Error(`${loss}, and a publish would delete them on every node. If that is intended, use --force`);
  const changes = differencesOf(previous, tree);
  await needNoData(disk, previous, changes, request);
  await needNoAttributes(tree, changes);
  return { ...tree, parents: await readParents(roots), targets: await linkTargets(tree, changes) } satisfies Content;
}

/** A path that the earlier version did not have keeps its current files. So do certificates, because the earlier ones may have expired. */
async function fromEarlier(
  state: string,
  request: NewFiles,
  earlier: string,
  current: PublishedFiles,
): Promise<Content> {
  const files = await needArchive(state, earlier, 'files');
  const tree = nextTree(current, { ...files, roots: current.roots }, sharedPaths(request.read, files.roots));
  return { ...nextTree(tree, current, [certbotDirectory]), parents: current.parents };
}

async function fromUpdates(state: string, version: string, digest: string, current: PublishedFiles): Promise<Content> {
  const disk = await readTree(current.roots);
  const paths = await updatedPaths(state, version, current, disk);
  if (summaryOf(current, disk, paths)?.digest !== digest) throw new Error('the files have changed again');
  return { ...nextTree(current, disk, paths), parents: current.parents, isAdopted: true };
}

async function contentOf(state: string, request: NewFiles, current: PublishedFiles | undefined): Promise<Content> {
  const { restores, adopts, current: version = '' } = request;
  const roots = outermostOf(request.paths);
  for (const root of roots) needAllowed(root, state);
  if (restores !== undefined)
    return await fromEarlier(state, request, restores, await needArchive(state, version, 'files'));
  if (adopts !== undefined)
    return await fromUpdates(state, version, adopts, await needArchive(state, version, 'files'));
  return await fromDisk(roots, current, request);
}

/** The version and those before it that the nodes keep, newest first. */
export async function keptVersions(state: string, version: string): Promise<readonly KeptVersion[]> {
  const { files } = (await readArchive(state, version)) ?? {};
  return [{ version, ...files?.origin }, ...(files?.earlier ?? [])];
}

export async function createFiles(state: string, request: NewFiles): Promise<NewVersion> {
  const { current, replacesEdits = false, replacesExisting, origin } = request;
  const previous = (await readArchive(state, current))?.files;
  const content = { ...(await contentOf(state, request, previous)), replacesEdits, ...defined({ replacesExisting }) };
  const earlier = current === undefined ? [] : (await keptVersions(state, current)).slice(0, keptVersionsMax);
  const bytes = packArchive({ files: { ...content, origin, earlier } });
  await storeArchive(state, bytes);
  const digest = hash('sha256', JSON.stringify([current, content]));
  return { version: versionOf(bytes), changes: differencesOf(previous ?? emptyTree, content), warnings: [], digest };
}
