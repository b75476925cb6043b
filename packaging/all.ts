/**
 * `npm run package:all`: builds the Debian packages and RPMs for every architecture, and their SHA256SUMS.
 *
 *   node packaging/all.ts [--out DIRECTORY] [--quick]
 */
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import process from 'node:process';
import { readOptions } from './options.ts';
import { architectures } from './runtime.ts';

const { out, isQuick } = readOptions();

function build(script: string, ...args: readonly string[]): string {
  const options = ['--out', out, ...(isQuick ? ['--quick'] : [])];
  const path = execFileSync(process.execPath, [join(import.meta.dirname, script), ...args, ...options], {
    encoding: 'utf8',
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  process.stdout.write(path);
  return path.trim();
}

const files = ['rpm', 'debian'].flatMap((format) => [
  build('names.ts', format),
  ...architectures.map(({ debian }) => build(`${format}.ts`, '--arch', debian)),
]);
const lines = files.map(
  (file) => `${createHash('sha256').update(readFileSync(file)).digest('hex')}  ${basename(file)}\n`,
);
writeFileSync(join(out, 'SHA256SUMS'), lines.join(''));
process.stdout.write(`${join(out, 'SHA256SUMS')}\n`);
