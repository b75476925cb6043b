/** Runs `rpmbuild` on a staging directory. The spec file's %install script finds that directory in $SYSTOLE_TREE. */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { normalizeModes, release } from './contents.ts';

interface RpmPackage {
  readonly name: string;
  readonly architecture: string;
  readonly spec: string;
}

/** @returns the package's path. */
export function buildRpm(tree: string, { name, architecture, spec }: RpmPackage, out: string): string {
  const fileName = `${name}-${release}-1.${architecture}.rpm`;
  normalizeModes(tree);
  const work = mkdtempSync(join(tmpdir(), 'systole-rpm-'));
  try {
    const file = join(work, 'package.spec');
    writeFileSync(file, spec);
    const macros = { _topdir: work, _rpmdir: out, _build_name_fmt: fileName };
    const defines = Object.entries(macros).flatMap((macro) => ['--define', macro.join(' ')]);
    // rpmbuild empties its build root first, so %install has to copy the files into it.
    execFileSync('rpmbuild', ['-bb', '--quiet', '--target', `${architecture}-linux`, ...defines, file], {
      stdio: ['ignore', 'ignore', 'pipe'],
      env: { ...process.env, SYSTOLE_TREE: tree },
    });
    return join(out, fileName);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
    throw new Error('rpmbuild is not installed; it is in the package "rpm" on Debian, and "rpm-build" elsewhere', {
      cause: error,
    });
  } finally {
    rmSync(work, { recursive: true, force: true });
  }
}
