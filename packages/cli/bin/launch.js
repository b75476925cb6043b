// Runs a program from its TypeScript sources.
import './require-node.js';
import module from 'node:module';
import process from 'node:process';
import { fileURLToPath } from 'node:url';

/**
 * @param {string} base URL of the calling module
 * @param {string} path path of the program relative to `base`
 */
export async function launch(base, path) {
  const program = new URL(path, base);
  // Without the cache, a short command spends a quarter of its time compiling the sources.
  module.enableCompileCache();
  process.argv[1] = fileURLToPath(program);
  await import(program.href);
}
