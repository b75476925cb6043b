/** Completion of file and directory names. */
import { readdirSync, statSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';

export function filesBeginning(last: string): readonly string[] {
  const directory = last.endsWith('/') ? last : dirname(last);
  const prefix = last.includes('/') ? (last.endsWith('/') ? last : `${dirname(last)}/`) : '';
  try {
    return readdirSync(directory)
      .filter((name) => name.startsWith(last.endsWith('/') ? '' : basename(last)))
      .map((name) => `${prefix}${name}${statSync(join(directory, name)).isDirectory() ? '/' : ''}`);
  } catch {
    // An unreadable directory has no candidates.
    return [];
  }
}
