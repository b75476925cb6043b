/** Runs `rpmbuild` on a staging directory. The spec file's %install script finds that directory in $SYSTOLE_TREE. */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';

export function buildRpm(tree: string, spec: string, out: string, options: readonly string[] = []): void {
  const work = mkdtempSync(join(tmpdir(), 'systole-rpm-'));
  try {
    const file = join(work, 'package.spec');
    writeFileSync(file, spec);
    const macros = { _topdir: work, _rpmdir: out, _build_name_fmt: '%%{NAME}-%%{VERSION}-%%{RELEASE}.%%{ARCH}.rpm' };
    const defines = Object.entries(macros).flatMap(([name, value]) => ['--define', `${name} ${value}`]);
    // rpmbuild empties its build root first, so %install has to copy the files into it.
    execFileSync('rpmbuild', ['-bb', '--quiet', ...options, ...defines, file], {
      stdio: ['ignore', 'ignore', 'pipe'],
      env: { ...process.env, SYSTOLE_TREE: tree },
    });
  } finally {
    rmSync(work, { recursive: true, force: true });
  }
}
