import { dirname } from 'node:path';

/** The directories above a path, from the top down, without the root. Those of a relative path begin with ".". */
export function parentsOf(path: string): readonly string[] {
  const parent = dirname(path);
  return parent === path || parent === '/' ? [] : [...parentsOf(parent), parent];
}
