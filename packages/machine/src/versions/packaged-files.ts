/** Recognizes the files that a package has installed, and that nobody has edited since. */
import { hash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { readFile, realpath, stat } from 'node:fs/promises';
import process from 'node:process';
import { type FileTree, treeLimits } from '@systole/services/versions/file-tree';
import { ifPresent } from '../survey/local-state.ts';
import { packageToolOutput } from '../survey/package-files.ts';
import { type RunFailure, runFile } from '../system/run-file.ts';

/** `installed`: a package has this content at this path. `copied`: at another path, from which its scripts may have copied or linked it. */
export type Packaging = 'installed' | 'copied';

/** Packages may still name the directories that have been merged into /usr. */
const withoutUsr = (path: string): string => path.replace(/^\/?(?:usr\/)?/u, '');

type Listing = readonly (readonly [digest: string, path: string])[];

/** The lists of dpkg and ucf have far too many lines to parse them all. The digests are as secret as the files, so they go through a pipe. */
async function debianFiles(digests: readonly string[]): Promise<Listing> {
  const places = ['/var/lib/dpkg/status', '/var/lib/dpkg/info', '/var/lib/ucf/hashfile'].filter(existsSync);
  const lists = ['status', '*.md5sums', 'hashfile'].map((name) => `--include=${name}`);
  const running = runFile('grep', ['-rhFa', '--file=-', ...lists, ...places], { env: { ...process.env, LC_ALL: 'C' } });
  running.child.stdin?.on('error', () => running.child.kill()).end(digests.join('\n'));
  const { stdout } = await running.catch((error: RunFailure) =>
    error.code === 1 ? { stdout: '' } : Promise.reject(error),
  );
  return [
    ...stdout.matchAll(/^(\w{32}) +(.+)$/gmu).map(([, digest = '', path = '']) => [digest, path] as const),
    ...stdout
      .matchAll(/^ (\/.+) (\w{32})(?: obsolete)?$/gmu)
      .map(([, path = '', digest = '']) => [digest, path] as const),
  ];
}

/** All files of the packages that own these paths, or their targets. */
async function rpmFiles(paths: readonly string[]): Promise<Listing> {
  const targets = await Promise.all(paths.map((path) => ifPresent(realpath(path))));
  const all = new Set([...paths, ...targets.filter((one) => one !== undefined)]);
  const dump = await packageToolOutput('rpm', '--query', '--dump', '--file', ...all);
  return [...dump.matchAll(/^(\/.+) \d+ \d+ (\w{64}|\w{32}) \d+ /gmu)].map(([, path = '', digest = '']) => [
    digest,
    path,
  ]);
}

async function contentOf({ entries }: FileTree, path: string): Promise<Buffer | undefined> {
  const { type, content = '' } = entries[path] ?? {};
  if (type !== 'link') return type === 'file' ? Buffer.from(content, 'base64') : undefined;
  const target = await ifPresent(stat(path));
  return target?.isFile() === true && target.size <= treeLimits.bytes ? await ifPresent(readFile(path)) : undefined;
}

/** Omits the paths that are not a package's own. A link is judged by the content of its target. */
export async function packagingOf(disk: FileTree, paths: readonly string[]): Promise<ReadonlyMap<string, Packaging>> {
  const byDigest = new Map<string, string[]>();
  for (const path of paths) {
    const content = await contentOf(disk, path);
    if (content === undefined) continue;
    for (const algorithm of ['md5', 'sha256']) byDigest.getOrInsert(hash(algorithm, content), []).push(path);
  }
  const found = new Map<string, Packaging>();
  if (byDigest.size === 0) return found;
  const listing = await (existsSync('/var/lib/dpkg/status') ? debianFiles([...byDigest.keys()]) : rpmFiles(paths));
  for (const [digest, packaged] of listing)
    for (const path of byDigest.get(digest) ?? [])
      if (withoutUsr(path) === withoutUsr(packaged)) found.set(path, 'installed');
      else found.getOrInsert(path, 'copied');
  return found;
}
