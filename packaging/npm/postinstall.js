// Where npm has installed the built programs, brings what they run on: Node, unless this one is new enough, and koffi. They are
// no dependencies of the package, for npm loses those when it installs a git URL globally (see prepare.js).
import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';

const root = join(dirname(fileURLToPath(import.meta.url)), '..', '..');
const read = (path) => JSON.parse(readFileSync(join(root, path), 'utf8'));

// In a checkout `npm install` has brought them.
if (!existsSync(join(root, 'packages'))) {
  const { node } = read('package.json').devDependencies;
  const { koffi } = read('dist/packages/linux/package.json').optionalDependencies;
  const isOld = Number.parseInt(process.versions.node, 10) < 24;
  const wanted = [`koffi@${koffi}`, ...(isOld ? [`node@${node}`] : [])];
  execFileSync('npm', ['install', '--no-save', '--no-package-lock', '--no-audit', '--no-fund', ...wanted], {
    cwd: join(root, 'dist'),
    stdio: ['ignore', 'ignore', 'inherit'],
    env: { ...process.env, npm_config_global: 'false' },
  });
  // The shell comes compiled for the Node that built it, and may run on another (see launch).
  const brought = join(root, 'dist/node_modules/node/bin/node');
  execFileSync(existsSync(brought) ? brought : process.execPath, [join(root, 'dist/packages/shell/compile.cjs')]);
}
