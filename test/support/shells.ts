/** Copies of the bundled agents that run under a given shell, because `/bin/sh` differs between distributions. */
import { execFileSync } from 'node:child_process';
import { cpSync, existsSync, lstatSync, mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { needs } from './needs.ts';
import { filesBelow, root } from './repository.ts';

export const shells = (['dash', 'bash', 'busybox'] as const).map((name) => ({ name, ...needs(name) }));

const directories = ['ra/agents', 'ra/checks', 'ra/drivers', 'ra/helpers', 'ra/resident', 'stonith/agents'];

/** The shell scripts of the agents and their helpers, relative to `packages`. Links to other programs are left out. */
export const shellScripts = (): readonly string[] =>
  directories
    .flatMap((directory) => filesBelow(`packages/${directory}`, ['']))
    .filter((path) => !lstatSync(join(root, path)).isSymbolicLink())
    .filter((path) => path.endsWith('.sh') || readFileSync(join(root, path), 'utf8').startsWith('#!/bin/sh\n'))
    .map((path) => path.slice('packages/'.length));

/** Fills `target` like the `packages` directory, with scripts that use `shell` as their interpreter. */
export function installFor(shell: string, target: string): void {
  mkdirSync(target, { recursive: true });
  const program = execFileSync('sh', ['-c', `command -v ${shell}`], { encoding: 'utf8' }).trim();
  // Bash and BusyBox choose their behaviour by the name under which they are called.
  symlinkSync(program, join(target, 'sh'));
  symlinkSync(join(root, 'packages/daemon'), join(target, 'daemon'));
  for (const directory of directories)
    cpSync(join(root, 'packages', directory), join(target, directory), { recursive: true, verbatimSymlinks: true });
  // The TypeScript agents import other packages, which only the checkout can resolve.
  const main = 'ra/resident/main.ts';
  rmSync(join(target, main));
  symlinkSync(join(root, 'packages', main), join(target, main));
  // Debian's static BusyBox prefers its own limited `ip` to PATH, unlike the builds that distributions use as /bin/sh.
  const ip = ['/usr/sbin/ip', '/sbin/ip'].find((path) => existsSync(path)) ?? 'ip';
  for (const path of shellScripts().map((script) => join(target, script))) {
    const text = readFileSync(path, 'utf8').replace(/^#!\/bin\/sh/u, `#!${join(target, 'sh')}`);
    writeFileSync(
      path,
      shell === 'busybox' ? text.replaceAll(/(?<=command |exec |\t|\) |\$\()ip (?=[-$a-z])/gu, `${ip} `) : text,
    );
  }
}
