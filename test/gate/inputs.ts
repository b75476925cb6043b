/** Computes the hash that a part's result is valid for. */
import { execFileSync } from 'node:child_process';
import { hash } from 'node:crypto';
import { matchesGlob } from 'node:path';
import type { Part } from './parts.ts';
import { resultsFile } from './results.ts';
import { searchFile } from './search-results.ts';

export interface Tree {
  /** The mode and the object ID of each file, by path. */
  readonly files: ReadonlyMap<string, string>;
  /** The pages of the manual that each test file or test helper names in a string. */
  readonly pagesNamed: ReadonlyMap<string, readonly string[]>;
}

export function readTree(directory: string, commit: string): Tree {
  const git = (...args: readonly string[]): string =>
    execFileSync('git', args, { cwd: directory, encoding: 'utf8', maxBuffer: Infinity });
  const entries = git('ls-tree', '-rz', commit).matchAll(/([^\0\t]+)\t([^\0]+)/gu);
  const named = git('grep', '-oE', "['`](docs/[^'`]*|README\\.md)['`]", commit, '--', 'test', 'packages/*/test/*');
  const pages = Map.groupBy(named.matchAll(/^[^:]+:([^:]+):.(.*).$/gmu), ([, file = '']) => file);
  return {
    files: new Map(entries.map(([, object = '', path = '']) => [path, object])),
    pagesNamed: new Map(
      pages.entries().map(([file, found]) => [file, found.map(([, , page = '']) => page.replace(/\$\{.*/u, '**'))]),
    ),
  };
}

/** `matchesGlob` skips names that begin with a dot, and compiles its pattern for each call. */
const visible = (path: string): string => path.replaceAll(/(?<=^|\/)\./gu, '_');
const cache = new WeakMap<Tree, Map<string, readonly string[]>>();

function matching(tree: Tree, pattern: string): readonly string[] {
  return cache
    .getOrInsertComputed(tree, () => new Map())
    .getOrInsertComputed(pattern, () =>
      tree.files
        .keys()
        .filter((path) => matchesGlob(visible(path), visible(pattern)))
        .toArray(),
    );
}

export function inputsOf({ inputs }: Pick<Part, 'inputs'>, tree: Tree): readonly string[] {
  const selected = new Set<string>();
  for (const pattern of inputs) {
    if (pattern.startsWith('!')) for (const path of matching(tree, pattern.slice(1))) selected.delete(path);
    else for (const path of tree.files.has(pattern) ? [pattern] : matching(tree, pattern)) selected.add(path);
  }
  const pages = [...selected]
    .flatMap((file) => tree.pagesNamed.get(file) ?? [])
    .flatMap((page) => matching(tree, page));
  for (const record of [resultsFile, searchFile]) selected.delete(record);
  return [...selected.union(new Set(pages))].toSorted();
}

export const hashOf = (part: Part, tree: Tree): string =>
  hash(
    'sha256',
    [
      part.command,
      JSON.stringify(part.selection),
      ...inputsOf(part, tree).map((path) => `${tree.files.get(path)} ${path}`),
    ].join('\0'),
  ).slice(0, 16);
