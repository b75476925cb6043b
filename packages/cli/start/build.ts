/**
 * Build configuration for the shell. It is split into chunks for `load.ts`, separately from the daemon, so that each
 * chunk contains only what its commands use.
 */
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import process from 'node:process';
import type { BuildOptions, Plugin } from 'rolldown';
import { wrapping } from './load.ts';

/** Libraries that are large, rarely used and free of import side effects. Each gets its own chunk. */
const libraries = {
  re2js: /node_modules\/re2js\//u,
  'parse-xml': /node_modules\/@rgrove\/parse-xml\//u,
  'string-width': /node_modules\/(?:string-width|get-east-asian-width|strip-ansi|ansi-regex)\//u,
};

const isLazy = (name: string): boolean =>
  name.startsWith('node:') || Object.keys(libraries).some((library) => name.startsWith(`./${library}-`));

/**
 * Makes libraries and Node's built-in modules load on first use. Chunks access imports by property at the call site
 * (`node_zlib.gunzipSync(…)`), so a proxy suffices. Namespace imports are the exception: they are built when the chunk
 * starts.
 */
const lazy: Plugin = {
  name: 'lazy',
  renderChunk: (code) =>
    code
      .replace(/^node_process = .*__toESM\(node_process(?:, 1)?\);$/mu, 'node_process = { default: process };')
      .replaceAll(
        /^(?:const|let) ([\w$]+) = require\("([^"]+)"\);$(?![^]*^\1 = )/gmu,
        (line, whole: string, name: string) =>
          isLazy(name) ? `let ${whole} = lazily("${name}", (loaded) => { ${whole} = loaded; });` : line,
      ),
};

const pieces = (directory: string, plugins: readonly Plugin[]): BuildOptions => ({
  input: { main: join(import.meta.dirname, '../src/main.ts') },
  platform: 'node',
  treeshake: { moduleSideEffects: 'no-external' },
  plugins: [...plugins, lazy],
  output: {
    dir: directory,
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

const program = (directory: string, name: string, plugins: Plugin[] = []): BuildOptions => ({
  input: join(import.meta.dirname, `${name}.ts`),
  platform: 'node',
  plugins,
  output: { file: join(directory, `${name}.cjs`), format: 'cjs' },
});

/** The builds, which must run in this order. The shell's entry point is then `start.cjs` in the output directory. */
export const shellBuilds = (directory: string, plugins: readonly Plugin[]): readonly BuildOptions[] => [
  pieces(directory, plugins),
  program(directory, 'start'),
  program(directory, 'compile', [
    { name: 'compile', writeBundle: () => void execFileSync(process.execPath, [join(directory, 'compile.cjs')]) },
  ]),
];
