// Runs a TypeScript program with the current Node.js if it is recent enough, or else with the one that `npm install`
// provides.
import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import module from 'node:module';
import { constants } from 'node:os';
import { dirname, join } from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';

const nodeMajorNeeded = 24;

/**
 * Runs the program at `path`, relative to `base`. If this Node.js is too old, re-runs the program with the one in the
 * nearest `node_modules/.bin`, passing through arguments, standard streams and exit status.
 *
 * @param {string} base URL of the calling module
 * @param {string} path path of the program relative to `base`
 */
export async function launch(base, path) {
  const program = new URL(path, base);
  if (Number.parseInt(process.versions.node, 10) >= nodeMajorNeeded) {
    // Without the cache, a short command spends a quarter of its time compiling the sources.
    module.enableCompileCache?.();
    process.argv[1] = fileURLToPath(program);
    await import(program.href);
    return;
  }
  const node = findNode(dirname(fileURLToPath(base)));
  if (node === undefined) {
    process.stderr.write(
      `systole requires Node.js ${nodeMajorNeeded}, but this is ${process.version}. Run npm install to install it.\n`,
    );
    process.exit(1);
  }
  const result = spawnSync(node, [...process.execArgv, '--', fileURLToPath(program), ...process.argv.slice(2)], {
    stdio: 'inherit',
  });
  process.exit(result.status ?? (result.signal === null ? 1 : 128 + constants.signals[result.signal]));
}

function findNode(start) {
  for (let directory = start; ; directory = dirname(directory)) {
    const candidate = join(directory, 'node_modules', '.bin', 'node');
    if (existsSync(candidate)) return candidate;
    if (dirname(directory) === directory) return undefined;
  }
}
