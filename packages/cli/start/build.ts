/** How the shell is built: in pieces for `load.ts`, apart from the daemon's, so that each holds only what commands use. */
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import process from 'node:process';
import type { BuildOptions, Plugin } from 'rolldown';
import { wrapping } from './load.ts';

/** Large, seldom used, and without effect by being loaded: each is a piece of its own. */
const libraries = {
  temporal: /node_modules\/temporal-/u,
  re2js: /node_modules\/re2js\//u,
  'parse-xml': /node_modules\/@rgrove\/parse-xml\//u,
  'string-width': /node_modules\/(?:string-width|get-east-asian-width|strip-ansi|ansi-regex)\//u,
};

const isLazy = (name: string): boolean =>
  name.startsWith('node:') || Object.keys(libraries).some((library) => name.startsWith(`./${library}-`));

/**
 * Has libraries and Node's modules loaded when they are first used. A piece takes what it needs of another module where it
 * needs it (`node_zlib.gunzipSync(…)`), except where it has a whole module by one name: that is made when the piece begins.
 */
const lazy: Plugin = {
  name: 'lazy',
  renderChunk: (code) =>
    code
      .replace(/^node_process = .*__toESM\(node_process(?:, 1)?\);$/mu, 'node_process = { default: process };')
      .replaceAll(
        /^(?:const|let) ([\w$]+) = require\("([^"]+)"\);$(?!\n\1 = )/gmu,
        (line, whole: string, name: string) =>
          isLazy(name) ? `let ${whole} = lazily("${name}", (loaded) => { ${whole} = loaded; });` : line,
      ),
};

const pieces = (folder: string): BuildOptions => ({
  input: { main: join(import.meta.dirname, '../src/main.ts') },
  platform: 'node',
  treeshake: { moduleSideEffects: 'no-external' },
  plugins: [lazy],
  output: {
    dir: folder,
    format: 'cjs',
    strict: true,
    dynamicImportInCjs: false,
    codeSplitting: { groups: Object.entries(libraries).map(([name, test]) => ({ name, test })) },
    postBanner: wrapping.before,
    postFooter: wrapping.after,
    charset: 'ascii',
    comments: { legal: true, annotation: false, jsdoc: false },
  },
});

const program = (folder: string, name: string, plugins: Plugin[] = []): BuildOptions => ({
  input: join(import.meta.dirname, `${name}.ts`),
  platform: 'node',
  plugins,
  output: { file: join(folder, `${name}.cjs`), format: 'cjs' },
});

/** To be built in this order. `start.cjs` in the folder is then the shell. */
export const shellBuilds = (folder: string): readonly BuildOptions[] => [
  pieces(folder),
  program(folder, 'start'),
  program(folder, 'compile', [
    { name: 'compile', writeBundle: () => void execFileSync(process.execPath, [join(folder, 'compile.cjs')]) },
  ]),
];
