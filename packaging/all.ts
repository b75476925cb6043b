/**
 * `npm run package:all`: builds the Debian packages and RPMs for this machine and for each given Node.js executable, and their
 * SHA256SUMS.
 *
 *   node packaging/all.ts [--out DIRECTORY] [--quick] [NODE...]
 */
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import process from 'node:process';
import { readOptions } from './options.ts';

const { out, node, isQuick, operands } = readOptions();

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
  ...[node, ...operands].map((executable) => build(`${format}.ts`, '--node', executable)),
]);
const lines = files.map(
  (file) => `${createHash('sha256').update(readFileSync(file)).digest('hex')}  ${basename(file)}\n`,
);
writeFileSync(join(out, 'SHA256SUMS'), lines.join(''));
process.stdout.write(`${join(out, 'SHA256SUMS')}\n`);
