/** Mutation testing: plants defects in copies of the sources, and reports whether a check detects each. */
import { cpSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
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

/** `detect` returns what has caught the defect, if anything has. Sets the exit status to 1 if a defect survives. */
export async function tryDefects<One extends Defect>(
  defects: readonly One[],
  detect: (defect: One, copy: string) => string | undefined | Promise<string | undefined>,
): Promise<void> {
  for (const defect of defects) {
    const copy = brokenCopy(defect);
    try {
      const caught = await detect(defect, copy);
      console.log(`${defect.name}: ${caught === undefined ? 'SURVIVES' : `caught by ${caught}`}`);
      if (caught === undefined) process.exitCode = 1;
    } finally {
      rmSync(copy, { recursive: true, force: true });
    }
  }
}

function brokenCopy({ name, file, find, replace }: Defect): string {
  const parts = readFileSync(join(root, 'packages', file), 'utf8').split(find);
  if (parts.length !== 2) throw new Error(`"${name}": the search text occurs ${parts.length - 1} times in ${file}`);
  const copy = copyWorkspace(tmpdir());
  writeFileSync(join(copy, 'packages', file), parts.join(replace));
  return copy;
}

const buildInputs = [
  'packages',
  'packaging',
  'package.json',
  'tsconfig.json',
  'rolldown.config.ts',
  'LICENSE',
  'NOTICE',
];

/** The copy can be run and built, and shares the workspace's dependencies. The caller must remove it. */
export function copyWorkspace(parent: string, more: readonly string[] = []): string {
  const copy = mkdtempSync(join(parent, 'systole-variant-'));
  for (const part of [...buildInputs, ...more]) cpSync(join(root, part), join(copy, part), { recursive: true });
  mkdirSync(join(copy, 'node_modules/@systole'), { recursive: true });
  for (const each of readdirSync(join(root, 'node_modules')))
    if (each !== '@systole' && each !== '.cache')
      symlinkSync(join(root, 'node_modules', each), join(copy, 'node_modules', each));
  for (const each of readdirSync(join(copy, 'packages')))
    symlinkSync(join(copy, 'packages', each), join(copy, 'node_modules/@systole', each));
  return copy;
}
