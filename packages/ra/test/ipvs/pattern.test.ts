import { execFileSync } from 'node:child_process';
import { expect, test } from 'vitest';

// In a process of its own, because the module sets a flag of V8.
test('a pattern with nested repetition does not hang the checker', () => {
  const module = new URL('../../checks/pattern.ts', import.meta.url).href;
  const script = `
    const { compilePattern } = await import(${JSON.stringify(module)});
    console.log(compilePattern('^([a-z]+-?)+-ok$').test('a'.repeat(500)), compilePattern('\\\\p{Lu}').test('Ä'));`;
  const options = { encoding: 'utf8', timeout: 20_000 } as const;
  expect(execFileSync(process.execPath, ['--input-type=module', '--eval', script], options)).toBe('false true\n');
});
