// Builds dist/ after `npm install`, and before npm packs a checkout or a git URL.
import { execFileSync } from 'node:child_process';
import { existsSync, lstatSync, mkdirSync, realpathSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';

const root = join(dirname(fileURLToPath(import.meta.url)), '..', '..');
const npm = (...words) =>
  execFileSync('npm', words, { cwd: root, encoding: 'utf8', stdio: ['ignore', 'pipe', 'inherit'] }).trim();

/**
 * For `npm install --global GIT_URL`, npm prepares a temporary clone with a nested npm that inherits --global. As a result the build
 * dependencies are not installed, and a link to the temporary clone occupies the package's final location. Undo both.
 */
if (process.env.npm_config_global === 'true') {
  const linked = join(npm('root', '--global'), 'systole');
  if (lstatSync(linked, { throwIfNoEntry: false })?.isSymbolicLink() && realpathSync(linked) === realpathSync(root)) {
    rmSync(linked);
    mkdirSync(linked);
  }
  process.env.npm_config_global = 'false';
}
if (!existsSync(join(root, 'node_modules', '.bin', 'rolldown'))) {
  // --ignore-scripts prevents this script from running itself.
  npm('install', '--no-save', '--no-audit', '--no-fund', '--loglevel=error', '--ignore-scripts');
}
// `npx systole` in a checkout also runs this script. A build would delete the files of programs that are running from dist/.
if (process.env.npm_command !== 'exec' || !existsSync(join(root, 'dist', 'bin'))) npm('run', 'build', '--silent');
