/**
 * The files of a package, independent of its format. They are taken from the build for the current architecture, and
 * include Node.js because distributions ship versions that are too old.
 *
 * All programs live in /usr/lib/systole, where they find their threads, agents and Node.js by relative paths. Other
 * locations get only symbolic links and small files. `crm` is not linked, because crmsh has a command of that name;
 * packaging/command-crm registers it at installation time if the name is free.
 */
import { execFileSync } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, relative } from 'node:path';
import process from 'node:process';
import { gzipSync } from 'node:zlib';
import { manPages } from './man-pages.ts';

const root = join(import.meta.dirname, '..');
const dist = join(root, 'dist');
const home = '/usr/lib/systole';
const linked = ['systole', 'systoled', 'systole-arbiter', 'systole-console', 'systole-remote'];
const commands = [...linked, 'crm'];
/** Package architecture names, for the architectures that have official Node.js builds. */
const architectures = {
  x64: { debian: 'amd64', rpm: 'x86_64' },
  arm64: { debian: 'arm64', rpm: 'aarch64' },
} as const;

export const { version } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')) as { readonly version: string };

export const description = {
  summary: 'high-availability cluster manager',
  text: [
    'Keeps services running on a cluster of machines. When a node fails, hangs or becomes',
    'unreachable, the other nodes fence it and start its services elsewhere.',
    'Compatible with Pacemaker configurations, resource agents and fence agents.',
  ],
  homepage: 'https://github.com/systole/systole',
};

/** Installation directories that differ between distributions. */
export interface InstallDirectories {
  readonly units: string;
  readonly zsh: string;
}

export interface Contents {
  /** The staging directory, which corresponds to / on the target machine. */
  readonly tree: string;
  readonly version: string;
  readonly architecture: { readonly debian: string; readonly rpm: string };
  readonly write: (path: string, text: string, mode?: number) => void;
}

/**
 * Stages the files in a temporary directory, calls `pack`, and removes the directory. @returns the result of `pack`.
 */
export function withContents<Result>(directories: InstallDirectories, pack: (contents: Contents) => Result): Result {
  const architecture = architectures[process.arch as keyof typeof architectures];
  if (architecture === undefined) throw new Error(`packages cannot be built for the architecture ${process.arch}`);
  if (!existsSync(join(dist, 'bin', 'systoled'))) throw new Error('dist/ does not exist; run "npm run build" first');
  const tree = mkdtempSync(join(tmpdir(), 'systole-package-'));
  try {
    const write = writerTo(tree);
    programs(tree, directories);
    completions(write, directories);
    copy(tree, 'packaging/monitoring', '/usr/share/systole/monitoring');
    documents(tree, write);
    return pack({ tree, version, architecture, write });
  } finally {
    rmSync(tree, { recursive: true, force: true });
  }
}

function at(tree: string, path: string): string {
  const place = join(tree, path);
  mkdirSync(dirname(place), { recursive: true });
  return place;
}

const writerTo =
  (tree: string): Contents['write'] =>
  (path, text, mode = 0o644) =>
    writeFileSync(at(tree, path), text, { mode });

const copy = (tree: string, from: string, to: string): void =>
  cpSync(join(root, from), at(tree, to), { recursive: true });

function programs(tree: string, { units }: InstallDirectories): void {
  copy(tree, 'dist/packages', `${home}/packages`);
  copy(tree, 'dist/package.json', `${home}/package.json`);
  cpSync(process.execPath, at(tree, `${home}/bin/node`));
  for (const name of commands) {
    const program = readFileSync(join(dist, 'bin', name), 'utf8');
    const text = program.replace(/(?<=^#!)\/usr\/bin\/env node|(?<=\$\{systole_node:-)node/mu, `${home}/bin/node`);
    if (text === program) throw new Error(`cannot find where dist/bin/${name} starts Node.js`);
    writeFileSync(at(tree, `${home}/bin/${name}`), text, { mode: 0o755 });
  }
  for (const name of linked) symlinkSync(`../lib/systole/bin/${name}`, at(tree, `/usr/bin/${name}`));
  copy(tree, 'packaging/command-crm', `${home}/command-crm`);
  // koffi is a native module and cannot be bundled. Real-time scheduling and fast agent start depend on it.
  for (const name of ['koffi', `@koromix/koffi-linux-${process.arch}`]) {
    copy(tree, `node_modules/${name}`, `${home}/node_modules/${name}`);
  }
  for (const unit of [
    'systole.slice',
    'systoled.service',
    'systole-arbiter.service',
    'systole-console.service',
    'systole-remote.service',
  ]) {
    copy(tree, `packaging/${unit}`, `${units}/${unit}`);
  }
}

function completions(write: Contents['write'], { zsh }: InstallDirectories): void {
  const script = (shell: string): string =>
    execFileSync(process.execPath, [join(dist, 'bin', 'systole'), 'completion', shell], { encoding: 'utf8' });
  write('/usr/share/bash-completion/completions/systole', script('bash'));
  write(`${zsh}/_systole`, script('zsh'));
  write('/usr/share/fish/vendor_completions.d/systole.fish', script('fish'));
}

function documents(tree: string, write: Contents['write']): void {
  const directory = '/usr/share/doc/systole';
  for (const path of ['README.md', 'CHANGELOG.md', 'docs', 'examples']) copy(tree, path, `${directory}/${path}`);
  write(`${directory}/copyright`, licences());
  for (const [path, roff] of manPages(version)) writeFileSync(at(tree, `/usr/share/man/${path}.gz`), gzipSync(roff));
}

/** The licence texts of Systole, Node.js and every bundled dependency. */
function licences(): string {
  const listed = execFileSync('npm', ['ls', '--omit=dev', '--all', '--parseable'], { cwd: root, encoding: 'utf8' });
  const directories = listed
    .trim()
    .split('\n')
    .map((directory) => relative(root, directory))
    .filter((directory) => directory.includes('node_modules') && !directory.includes('@systole'));
  const texts = [...new Set(directories)].toSorted().flatMap((directory) => {
    const file = ['LICENSE', 'LICENSE.md', 'LICENSE.txt', 'license']
      .map((name) => join(root, directory, name))
      .find(existsSync);
    return file === undefined
      ? []
      : [`---- ${directory.replace(/^.*node_modules\//u, '')}\n\n${readFileSync(file, 'utf8')}`];
  });
  const node = join(dirname(dirname(process.execPath)), 'LICENSE');
  if (existsSync(node)) texts.push(`---- Node.js\n\n${readFileSync(node, 'utf8')}`);
  return [readFileSync(join(root, 'LICENSE'), 'utf8'), 'This package also contains:\n', ...texts].join('\n');
}
