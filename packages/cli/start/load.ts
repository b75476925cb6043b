/**
 * Loads the pieces of the built shell (`build.ts`), each with what V8 had compiled of it when it was built (`compile.ts`).
 * Node's own loaders take longer than most commands do, and their cache holds only the top level of each file.
 */
import { readFileSync } from 'node:fs';
import { Script } from 'node:vm';

type Exports = Record<string | symbol, unknown>;

/** What the text of a piece is a function of. */
type Piece = (exports: Exports, require: Loader['require'], lazily: Loader['lazily'], filename: string) => void;

/** What comes before and after the text of a piece. It is in the file, so that no copy of the text has to be made. */
export const wrapping = { before: '(function (exports, require, lazily, __filename) {', after: '})' };

export const firstPiece = './main.js';

export const compiledOf = (filename: string): string => `${filename}.compiled`;

export class Loader {
  /** By the paths of their files. */
  readonly scripts = new Map<string, Script>();
  readonly #loaded = new Map<string, Exports>();
  readonly #folder: string;

  constructor(folder: string) {
    this.#folder = folder;
  }

  /** A piece, `./NAME`, or one of Node's modules. */
  readonly require = (name: string): Exports => {
    if (!name.startsWith('./')) return builtin(name);
    const known = this.#loaded.get(name);
    if (known !== undefined) return known;
    const exports: Exports = {};
    this.#loaded.set(name, exports);
    const filename = `${this.#folder}/${name.slice('./'.length)}`;
    (this.script(filename).runInThisContext() as Piece)(exports, this.require, this.lazily, filename);
    return exports;
  };

  /** Stands for a module until something of it is asked for; `replace` is then given the module itself. */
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

  /** V8 takes what was compiled only if it is of the same release and has the same options; else it compiles the text. */
  script(filename: string): Script {
    const script = new Script(readFileSync(filename, 'utf8'), { filename, ...compiledFor(filename) });
    this.scripts.set(filename, script);
    return script;
  }
}

function builtin(name: string): Exports {
  const found = process.getBuiltinModule(name);
  if (found === undefined) throw new Error(`${name} is neither a part of the shell nor of Node`);
  return found as Exports;
}

function compiledFor(filename: string): { readonly cachedData?: Buffer } {
  try {
    return { cachedData: readFileSync(compiledOf(filename)) };
  } catch {
    return {};
  }
}
