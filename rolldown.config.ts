/**
 * Bundles the programs and agents into `dist/`, which runs with only Node.js 26. It has the same directory layout as the
 * checkout, so relative paths work in both.
 */
import { chmodSync, cpSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { type BuildOptions, defineConfig, type Plugin } from 'rolldown';
import { shellBuilds } from './packages/cli/start/build.ts';
import { pageBuild, pagePackages } from './packages/console/page/build.ts';
import { hideArguments, launcher } from './packaging/launcher.ts';
import { bundledLicenses } from './packaging/licenses.ts';
import { buildVersion } from './packaging/version.ts';

const dist = join(import.meta.dirname, 'dist');
const version = buildVersion(import.meta.dirname, new Date());

/** The programs other than the shell, by the path of their bundle. They share code. */
const entries = {
  'packages/daemon/src/main': 'packages/daemon/src/main.ts',
  'packages/daemon/src/arbiter': 'packages/daemon/src/arbiter.ts',
  'packages/daemon/src/remote': 'packages/daemon/src/remote.ts',
  'packages/daemon/src/replica': 'packages/daemon/src/replica.ts',
  'packages/daemon/src/start-replica': 'packages/daemon/src/start-replica.ts',
  'packages/daemon/src/fence-disk': 'packages/daemon/src/fence-disk.ts',
  'packages/daemon/src/offline-command': 'packages/daemon/src/offline-command.ts',
  'packages/daemon/src/announcer': 'packages/daemon/src/announcer.ts',
  'packages/daemon/src/alert-sender': 'packages/daemon/src/alert-sender.ts',
  'packages/console/src/main': 'packages/console/src/main.ts',
  'packages/daemon/src/password-process': 'packages/daemon/src/host/console/password-process.ts',
  'packages/daemon/src/disk-command-process': 'packages/daemon/src/host/disk/disk-command-process.ts',
};

/**
 * The daemon's threads and long-lived helper processes. Each gets a bundle of its own with only the code that it uses: a shared
 * chunk would be parsed, run and kept in memory once more by every thread that needs a part of it.
 */
const standalone = {
  'packages/machine/src/task': 'packages/machine/src/task.ts',
  // At the path of its source launcher, so that the daemon finds it in both layouts.
  'packages/ra/agents/command/read-environment': 'packages/ra/agents/command/read-environment.ts',
  'packages/daemon/src/answers-process': 'packages/daemon/src/host/answers/answers-process.ts',
  'packages/daemon/src/watch-thread': 'packages/daemon/src/host/disk/watch-thread.ts',
  'packages/daemon/src/policy-worker': 'packages/daemon/src/host/policy/policy-worker.ts',
  'packages/daemon/src/messaging-thread': 'packages/daemon/src/host/messaging/messaging-thread.ts',
  'packages/daemon/src/corosync-process': 'packages/daemon/src/host/corosync/corosync-process.ts',
  'packages/daemon/src/disk-thread': 'packages/daemon/src/host/quorum-device/disk-thread.ts',
};

/** At the same depth as `packages/shared`, so that relative paths to agents and programs work from both. */
const shell = 'packages/shell';

/** Uses `require`, because `import` would first scan the file for its exports. */
const runShell = `process.getBuiltinModule('module').createRequire(import.meta.url)('../${shell}/start.cjs');`;
const runModule = (path: string): string => `await import('../${path}');`;

/** The statement that each executable runs. */
const programs = {
  systole: runShell,
  crm: runShell,
  systoled: runModule('packages/daemon/src/main.js'),
  'systole-arbiter': runModule('packages/daemon/src/arbiter.js'),
  'systole-console': runModule('packages/console/src/main.js'),
  'systole-remote': runModule('packages/daemon/src/remote.js'),
};

/** The daemon's environment and Node.js options, which the first line of its source launcher defines. */
const [, daemonEnvironment, daemonOptions] =
  /^#!\/usr\/bin\/env -S (.+) node (.+) --$/mu.exec(
    readFileSync(join(import.meta.dirname, 'packages/daemon/bin/systoled.js'), 'utf8'),
  ) ?? [];
if (daemonOptions === undefined) throw new Error('cannot read the options in packages/daemon/bin/systoled.js');

/** The programs that run agents record the open-file limit for them, before Node.js raises it. */
const recordOpenFiles = 'SYSTOLE_OPEN_FILES=$(ulimit -Sn)';
const launchers: Readonly<Record<string, string>> = {
  systoled: launcher(`${recordOpenFiles} ${daemonEnvironment}`, daemonOptions),
  'systole-remote': launcher(recordOpenFiles),
  systole: launcher(hideArguments),
  crm: launcher(hideArguments),
};

/** Files that are copied unchanged. */
const copied = [
  'packages/ra/agents',
  'packages/ra/checks',
  'packages/ra/drivers',
  'packages/ra/helpers',
  'packages/ra/resident/run',
  'packages/ra/templates',
  'packages/stonith/agents',
  'packages/daemon/container',
  'packages/linux/package.json',
  'packaging',
  'LICENSE',
  'NOTICE',
];

/**
 * A thread's bundle is looked up next to the bundle that starts it. A module that starts a thread must therefore not be
 * shared by two programs, which would move it to another directory.
 */
const threads: Plugin = {
  name: 'threads',
  transform: (code) =>
    code.replaceAll(/new URL\('\.\/([\w-]+)\.ts', import\.meta\.url\)/gu, "new URL('./$1.js', import.meta.url)"),
  generateBundle: (_options, bundle) => {
    for (const [file, chunk] of Object.entries(bundle)) {
      if (chunk.type !== 'chunk') continue;
      // Importing an entry point would run that program.
      const run = chunk.imports.find((name) => bundle[name]?.type === 'chunk' && bundle[name].isEntry);
      if (run !== undefined) throw new Error(`${file} would run ${run}`);
      for (const [, name] of chunk.code.matchAll(/new URL\(["']\.\/([\w-]+\.js)["'], import\.meta\.url\)/gu)) {
        const wanted = join(dirname(file), name ?? '');
        if (!(wanted in bundle) && !(wanted.replace(/\.js$/u, '') in standalone))
          throw new Error(`${file} starts ${wanted}, which is not built`);
      }
    }
  },
};

/**
 * Loads built-in modules as `require` does. An `import` statement evaluates all of a module's lazy exports, which for
 * `node:http` loads a second HTTP client and costs 90 ms of CPU time.
 */
const builtins: Plugin = {
  name: 'builtins',
  renderChunk: (code) =>
    code.replaceAll(
      /^import (?:(?:\* as )?([\w$]+)(?:, | ))?(?:(\{[^}]*\}) )?from "node:([\w/]+)";$/gmu,
      (_statement, whole: string | undefined, names: string | undefined, module: string) => {
        if (module === 'process' && whole === 'process') return ''; // already a global
        const from = module === 'process' ? 'globalThis.process' : `globalThis.process.getBuiltinModule("${module}")`;
        const targets = [whole, names?.replaceAll(' as ', ': ')].filter((target) => target !== undefined);
        return targets.map((target) => `const ${target} = ${from};`).join(' ');
      },
    ),
  generateBundle: (_options, bundle) => {
    for (const [file, chunk] of Object.entries(bundle)) {
      const left = chunk.type === 'chunk' && /^(?:import|export) [^;]*"node:[^;]*;$/mu.exec(chunk.code);
      if (left) throw new Error(`${file} still has ${left[0]}`);
    }
  },
};

const stampVersion: Plugin = {
  name: 'version',
  transform: {
    filter: { id: /packages\/kernel\/src\/version\.ts$/u },
    handler: (code) => code.replace(/[\d.]+\+source/u, version),
  },
};

const assemble: Plugin = {
  name: 'assemble',
  writeBundle: () => {
    for (const path of copied) cpSync(join(import.meta.dirname, path), join(dist, path), { recursive: true });
    mkdirSync(join(dist, 'bin'), { recursive: true });
    const manifest = { name: 'systole', version, private: true, type: 'module', license: 'Apache-2.0' };
    writeFileSync(join(dist, 'package.json'), `${JSON.stringify(manifest, undefined, 2)}\n`);
    for (const [name, statement] of Object.entries(programs)) {
      const file = join(dist, 'bin', name);
      const start = launchers[name] ?? launcher();
      writeFileSync(file, `${start}\n${statement}\n`);
      chmodSync(file, 0o755);
    }
  },
};

rmSync(dist, { recursive: true, force: true });

const nodeBuild = (input: Readonly<Record<string, string>>, plugins: readonly Plugin[]): BuildOptions => ({
  input,
  platform: 'node',
  external: ['koffi'], // native
  plugins: [stampVersion, threads, builtins, ...plugins],
  // None of our modules is imported only for its side effects, so one whose exports are unused can be left out.
  treeshake: { moduleSideEffects: (id) => (id.includes('/node_modules/') ? undefined : false) },
  output: {
    dir: dist,
    entryFileNames: '[name].js',
    chunkFileNames: 'packages/shared/[name]-[hash].js',
    format: 'esm',
    // V8 keeps the source text in memory for each thread. ASCII needs one byte per character instead of two.
    charset: 'ascii',
    comments: { legal: true, annotation: false, jsdoc: false },
  },
});

/** One file, so that the process never loads a part of a newer release after a package upgrade. Modules are still evaluated on demand. */
function singleFileBuild(path: string, source: string): BuildOptions {
  const build = nodeBuild({ [path]: source }, []);
  return { ...build, output: { ...build.output, codeSplitting: false } };
}

const builds: readonly BuildOptions[] = [
  nodeBuild(entries, [assemble]),
  ...Object.entries(standalone).map(([path, source]) => singleFileBuild(path, source)),
  singleFileBuild('packages/ra/resident/main', 'packages/ra/resident/main.ts'),
  ...shellBuilds(join(dist, shell), [stampVersion]),
  pageBuild(join(dist, 'packages/console/page')),
];

const licenses = bundledLicenses(join(dist, 'LICENSES'), [
  import.meta.dirname,
  join(import.meta.dirname, 'node_modules/rolldown'), // adds its runtime helpers to the bundles
  ...pagePackages,
]);

// Compiling the shell's code cache takes most of the build time by design, so Rolldown need not warn about it.
export default defineConfig(
  builds.map((build) => ({ ...build, plugins: [build.plugins, licenses], checks: { bundlerTimings: false } })),
);
