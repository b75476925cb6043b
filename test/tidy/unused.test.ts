/** There are no unused exports, files or dependencies, according to `npm run knip`. */
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import process from 'node:process';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { root } from '../support/repository.ts';

interface Finding {
  readonly name: string;
}

/** The findings for one file, by kind: `exports`, `types`, `files`, `devDependencies`, … */
type Row = { readonly file: string } & Readonly<Record<string, readonly Finding[]>>;

test('every export, dependency and file is used', async () => {
  const knip = join(root, 'node_modules/knip/bin/knip.js');
  const { stdout } = await promisify(execFile)(
    process.execPath,
    [knip, '--no-progress', '--no-exit-code', '--reporter', 'json'],
    { cwd: root, maxBuffer: 16 * 1024 * 1024 },
  );
  const { issues } = JSON.parse(stdout) as { readonly issues: readonly Row[] };
  const found = issues.flatMap(({ file, ...kinds }) =>
    Object.entries(kinds).flatMap(([kind, findings]) =>
      findings.map(({ name }) => (kind === 'files' ? file : `${file}: ${name}`)),
    ),
  );
  expect(found.toSorted()).toEqual([]);
}, 180_000);
