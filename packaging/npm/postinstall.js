// After npm has installed the built programs, installs koffi. It is not declared as a dependency, because npm loses those when it
// installs a git URL globally (see prepare.js).
import '../../packages/cli/bin/require-node.js';
import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';

const root = join(dirname(fileURLToPath(import.meta.url)), '..', '..');
const read = (path) => JSON.parse(readFileSync(join(root, path), 'utf8'));

// In a checkout, `npm install` has already installed it.
if (!existsSync(join(root, 'rolldown.config.ts'))) {
  const { koffi } = read('dist/packages/linux/package.json').dependencies;
  execFileSync('npm', ['install', '--no-save', '--no-package-lock', '--no-audit', '--no-fund', `koffi@${koffi}`], {
    cwd: join(root, 'dist'),
    stdio: ['ignore', 'ignore', 'inherit'],
    env: { ...process.env, npm_config_global: 'false' },
  });
  // The shell's code cache is specific to the Node.js that built it, so compile it for this one.
  execFileSync(process.execPath, [join(root, 'dist/packages/shell/compile.cjs')]);
}
