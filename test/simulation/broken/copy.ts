/** Creates a copy of the sources with one defect. */
import { cpSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { root } from '../../support/repository.ts';

export interface Defect {
  readonly name: string;
  /** Relative to `packages`. */
  readonly file: string;
  /** Must occur exactly once in the file. */
  readonly find: string;
  readonly replace: string;
}

/** The copy can be run and built, and shares the workspace's dependencies. The caller must remove it. */
export function brokenCopy({ name, file, find, replace }: Defect): string {
  const parts = readFileSync(join(root, 'packages', file), 'utf8').split(find);
  if (parts.length !== 2) throw new Error(`"${name}": the search text occurs ${parts.length - 1} times in ${file}`);
  const copy = mkdtempSync(join(tmpdir(), 'systole-variant-'));
  for (const part of [
    'packages',
    'packaging',
    'package.json',
    'tsconfig.json',
    'rolldown.config.ts',
    'LICENSE',
    'NOTICE',
  ])
    cpSync(join(root, part), join(copy, part), { recursive: true, filter: (path) => !path.endsWith('/test') });
  mkdirSync(join(copy, 'node_modules/@systole'), { recursive: true });
  for (const each of readdirSync(join(root, 'node_modules')))
    if (each !== '@systole') symlinkSync(join(root, 'node_modules', each), join(copy, 'node_modules', each));
  for (const each of readdirSync(join(copy, 'packages')))
    symlinkSync(join(copy, 'packages', each), join(copy, 'node_modules/@systole', each));
  writeFileSync(join(copy, 'packages', file), parts.join(replace));
  return copy;
}
