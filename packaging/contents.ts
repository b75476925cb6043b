/**
 * The files of a package, independent of its format. They are taken from the build, and include Node.js because
 * distributions ship versions that are too old.
 *
 * All programs live in /usr/lib/systole, where they find their threads, agents and Node.js by relative paths. Other
 * locations get only symbolic links and small files. `crm` is not linked, because crmsh has a command of that name;
 * packaging/command-crm registers it at installation time if the name is free.
 */
import { execFileSync } from 'node:child_process';
import {
  cpSync,
  existsSync,
  globSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  realpathSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import process from 'node:process';
import { gzipSync } from 'node:zlib';
import { notice, packageNotice } from './licenses.ts';
import { manPages } from './man-pages.ts';
import type { Runtime } from './runtime.ts';
import { manifestVersion } from './version.ts';

const root = join(import.meta.dirname, '..');
const dist = join(root, 'dist');
const koffi = join(root, 'node_modules', 'koffi');
const home = '/usr/lib/systole';
const linked = ['systole', 'systoled', 'systole-arbiter', 'systole-console', 'systole-remote'];
const commands = [...linked, 'crm'];

if (!existsSync(join(dist, 'bin', 'systoled'))) throw new Error('dist/ does not exist; run "npm run build" first');

/** The version that package managers compare. File names have only the release, so that commands in the manual can be copied. */
export const version = manifestVersion(dist);
export const release = manifestVersion(root);

/** The only configuration file that a package installs. */
export const needrestartFile = '/etc/needrestart/conf.d/systole.conf';

export const description = {
  summary: 'high-availability cluster manager',
  text: [
    'Keeps services running on a cluster of machines. When a node fails, hangs or',
    'becomes unreachable, the other nodes fence it and start its services elsewhere.',
    'Compatible with Pacemaker configurations, resource agents and fence agents.',
  ],
  homepage: 'https://github.com/systole/systole',
};

/** Installation directories that differ between distributions. */
export interface InstallDirectories {
  readonly units: string;
  readonly zsh: string;
}

type Writer = (path: string, content: string | Buffer, mode?: number) => void;

/**
 * Stages the files in a temporary directory, which corresponds to / on the target machine, calls `pack` with it, and
 * removes it. @returns the result of `pack`.
 */
export function withContents<Result>(
  runtime: Runtime,
  directories: InstallDirectories,
  pack: (tree: string) => Result,
): Result {
  const tree = mkdtempSync(join(tmpdir(), 'systole-package-'));
  try {
    programs(tree, directories);
    nativePrograms(tree, runtime);
    completions(writerTo(tree), directories);
    copy(tree, 'packaging/monitoring', '/usr/share/systole/monitoring');
    copy(tree, 'packaging/needrestart.conf', needrestartFile);
    documents(tree);
    return pack(tree);
  } finally {
    rmSync(tree, { recursive: true, force: true });
  }
}

/** Makes the permissions independent of the builder's umask. */
export const normalizeModes = (tree: string): void => void execFileSync('chmod', ['-R', 'u=rwX,go=rX', tree]);

function at(tree: string, path: string): string {
  const place = join(tree, path);
  mkdirSync(dirname(place), { recursive: true });
  return place;
}

export const writerTo =
  (tree: string): Writer =>
  (path, content, mode = 0o644) =>
    writeFileSync(at(tree, path), content, { mode });

const copy = (tree: string, from: string, to: string): void =>
  cpSync(resolve(root, from), at(tree, to), { recursive: true, verbatimSymlinks: true });

function programs(tree: string, { units }: InstallDirectories): void {
  copy(tree, 'dist/packages', `${home}/packages`);
  copy(tree, 'dist/package.json', `${home}/package.json`);
  for (const name of commands) {
    const program = readFileSync(join(dist, 'bin', name), 'utf8');
    const text = program.replace(' exec node ', ` exec ${home}/bin/node `);
    if (text === program) throw new Error(`cannot find where dist/bin/${name} starts Node.js`);
    writeFileSync(at(tree, `${home}/bin/${name}`), text, { mode: 0o755 });
  }
  for (const name of linked) symlinkSync(`../lib/systole/bin/${name}`, at(tree, `/usr/bin/${name}`));
  copy(tree, 'packaging/command-crm', `${home}/command-crm`);
  for (const unit of [
    'systole.slice',
    'systoled.service',
    'systole-guard.service',
    'systole-arbiter.service',
    'systole-console.service',
    'systole-remote.service',
    'systole-reboot.service',
    'systole-reboot.timer',
  ]) {
    copy(tree, `packaging/${unit}`, `${units}/${unit}`);
  }
}

function nativePrograms(tree: string, runtime: Runtime): void {
  const name = runtime.architecture.node;
  copy(tree, realpathSync(runtime.node), `${home}/bin/node`);
  // koffi is a native module and cannot be bundled.
  for (const file of globSync(['package.json', '{,src/**/}*.{js,cjs}'], { cwd: koffi, exclude: ['cnoke.cjs'] }))
    copy(tree, join(koffi, file), `${home}/node_modules/koffi/${file}`);
  for (const file of ['package.json', 'index.js', `linux_${name}/koffi.node`])
    copy(tree, join(runtime.koffi, file), `${home}/node_modules/@koromix/koffi-linux-${name}/${file}`);
  // The shell's code cache is specific to the Node.js that wrote it. Without it, the shell only starts more slowly.
  if (runtime.node !== process.execPath)
    for (const file of globSync(join(tree, home, 'packages/shell/*.compiled'))) rmSync(file);
}

function completions(write: Writer, { zsh }: InstallDirectories): void {
  const script = (shell: string): string =>
    execFileSync(process.execPath, [join(dist, 'bin', 'systole'), 'completion', shell], { encoding: 'utf8' });
  write('/usr/share/bash-completion/completions/systole', script('bash'));
  write(`${zsh}/_systole`, script('zsh'));
  write('/usr/share/fish/vendor_completions.d/systole.fish', script('fish'));
}

function documents(tree: string): void {
  const write = writerTo(tree);
  const directory = '/usr/share/doc/systole';
  for (const path of ['README.md', 'CHANGELOG.md', 'NOTICE', 'SECURITY.md', 'docs', 'examples'])
    copy(tree, path, `${directory}/${path}`);
  write(
    `${directory}/copyright`,
    `${copyright}\nLICENSES in this directory has the licenses of all included software.\n`,
  );
  write(`${directory}/LICENSES`, licenses());
  for (const [path, roff] of manPages(release)) write(`/usr/share/man/${path}.gz`, gzipSync(roff, { level: 9 }));
}

export const copyright = `Copyright 2026 The Systole authors

Licensed under the Apache License, Version 2.0. Debian has its text in
/usr/share/common-licenses/Apache-2.0.
`;

/** The main licenses of Node.js and the libraries in its executable. `node/LICENSE` has the complete list; not every installation of Node.js includes that file. */
const nodeLicense = 'MIT AND Apache-2.0 AND BSD-2-Clause AND BSD-3-Clause AND ISC AND Unicode-3.0 AND Zlib';

/** The notices of the build, and those of the native programs that a package adds to it. */
const licenses = (): string =>
  [
    readFileSync(join(dist, 'LICENSES'), 'utf8'),
    packageNotice(koffi),
    // These are compiled into koffi's native module.
    ...['node-addon-api', 'node-api-headers'].map((name) => notice(name, 'MIT', join(koffi, 'vendor', name))),
    notice('Node.js', nodeLicense, join(import.meta.dirname, 'node')),
  ].join('');
