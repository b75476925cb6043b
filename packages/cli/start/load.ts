/**
 * Loads the chunks of the built shell (`build.ts`) with their V8 code caches (`compile.ts`). Node's own loaders take
 * longer than most commands, and their cache covers only the top level of each file.
 */
import { readFileSync } from 'node:fs';
import { Script } from 'node:vm';

type Exports = Record<string | symbol, unknown>;

/** The function that a chunk's source evaluates to. */
type Piece = (exports: Exports, require: Loader['require'], lazily: Loader['lazily'], filename: string) => void;

/**
 * The function wrapper around a chunk's source. It is added at build time, which avoids copying the source at load
 * time.
 */
export const wrapping = { before: '(function (exports, require, lazily, __filename) {', after: '})' };

export const firstPiece = './main.js';

export const compiledOf = (filename: string): string => `${filename}.compiled`;

export class Loader {
  /** The loaded scripts by file path. */
  readonly scripts = new Map<string, Script>();
  readonly #loaded = new Map<string, Exports>();
  readonly #directory: string;

  constructor(directory: string) {
    this.#directory = directory;
  }

  /** Loads a chunk (`./NAME`) or a built-in module. */
  readonly require = (name: string): Exports => {
    if (!name.startsWith('./')) return builtin(name);
    const known = this.#loaded.get(name);
    if (known !== undefined) return known;
    const exports: Exports = {};
    this.#loaded.set(name, exports);
    const filename = `${this.#directory}/${name.slice('./'.length)}`;
    (this.script(filename).runInThisContext() as Piece)(exports, this.require, this.lazily, filename);
    return exports;
  };

  /** Returns a proxy that loads the module on first access and then passes the real module to `replace`. */
  readonly lazily = (name: string, replace: (exports: Exports) => void): Exports =>
    new Proxy(
      {},
      {
        get: (_target, key) => {
          const exports = this.require(name);
          replace(exports);
          return exports[key];
        },
      },
    );

  /** V8 uses the code cache only if its version and flags match; otherwise it compiles the source. */
  script(filename: string): Script {
    const script = new Script(readFileSync(filename, 'utf8'), { filename, ...compiledFor(filename) });
    this.scripts.set(filename, script);
    return script;
  }
}

function builtin(name: string): Exports {
  const found = process.getBuiltinModule(name);
  if (found === undefined) throw new Error(`${name} is neither a chunk of the shell nor a built-in module`);
  return found as Exports;
}

function compiledFor(filename: string): { readonly cachedData?: Buffer } {
  try {
    return { cachedData: readFileSync(compiledOf(filename)) };
  } catch {
    return {};
  }
}
