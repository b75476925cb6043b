/** `npm run docs`: updates the generated parts of the manual, and prints the files that changed. */
import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { read, root } from '../../test/support/repository.ts';
import { generatedFiles } from './reference.ts';

for (const [path, generate] of generatedFiles) {
  const content = generate();
  if (existsSync(join(root, path)) && read(path) === content) continue;
  writeFileSync(join(root, path), content);
  process.stdout.write(`updated ${path}\n`);
}
