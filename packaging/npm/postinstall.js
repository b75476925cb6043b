// After npm has installed the built programs, installs koffi, and Node.js if the running version is too old. They are not declared
// as dependencies, because npm loses those when it installs a git URL globally (see prepare.js).
import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';

const root = join(dirname(fileURLToPath(import.meta.url)), '..', '..');
const read = (path) => JSON.parse(readFileSync(join(root, path), 'utf8'));

// In a checkout, `npm install` has already installed them.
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
  // The shell's code cache is specific to the Node.js that built it, so compile it for the one that `launch` will use.
  const bundled = join(root, 'dist/node_modules/node/bin/node');
  execFileSync(existsSync(bundled) ? bundled : process.execPath, [join(root, 'dist/packages/shell/compile.cjs')]);
}
