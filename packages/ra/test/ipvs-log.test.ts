import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';

test("the IPVS checker's log keeps only its newest lines", () => {
  const directory = mkdtempSync(join(tmpdir(), 'systole-ipvs-log-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const script = `import { log } from '${new URL('../agents/ipvs/checker/log.ts', import.meta.url).href}';
    for (let line = 1; line <= 3000; line++) log(['x'.repeat(1000) + line]);`;
  execFileSync('sh', ['-c', '"$0" --input-type=module -e "$1" 2>>log', process.execPath, script], { cwd: directory });
  const text = readFileSync(join(directory, 'log'), 'utf8');
  expect(text.length).toBeLessThanOrEqual(1 << 20);
  expect(text).toMatch(/^\d{4}-[^]*x2600\n[^]*x3000\n$/);
});
