/** Paths in the checkout, for tests that inspect the project itself or the data next to it. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

export const root = join(import.meta.dirname, '..', '..');

/** Third-party conformance data and test rigs. This directory is not part of the repository. */
export const shared = join(root, '..', 'shared');

/** The reason to skip tests that need `../shared/NAME`, or undefined if it exists. */
export const sharedMissing = (name: string): string | undefined =>
  existsSync(join(shared, name)) ? undefined : `../shared/${name} is missing`;

/** Paths of all files below `folder` (relative to the root) whose name ends with one of `endings`. */
export function filesBelow(folder: string, endings: readonly string[]): readonly string[] {
  const start = join(root, folder);
  if (!existsSync(start)) return [];
  return readdirSync(start, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile() && endings.some((ending) => entry.name.endsWith(ending)))
    .map((entry) => join(entry.parentPath, entry.name).slice(root.length + 1))
    .filter((path) => !path.includes('node_modules'))
    .toSorted();
}

export const read = (path: string): string => readFileSync(join(root, path), 'utf8');
