import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import process from 'node:process';
import { expect, test } from 'vitest';

const module = join(import.meta.dirname, '../../src/system/free-memory.ts');

/** Megabytes that a thread's heap holds before and after, when most of what it made is not needed any more. */
function heldBeforeAndAfter(options: readonly string[]): readonly number[] {
  const program = `
    const { freeMemory } = await import(${JSON.stringify(module)});
    const { getHeapStatistics } = await import('node:v8');
    const held = () => getHeapStatistics().total_physical_size / 2 ** 20;
    let made = Array.from({ length: 400_000 }, (_, index) => ({ index }));
    const before = held();
    made = undefined;
    freeMemory();
    console.log(JSON.stringify([before, held()]));`;
  const words = [...options, '--input-type=module', '--eval', program];
  return JSON.parse(execFileSync(process.execPath, words, { encoding: 'utf8' })) as readonly number[];
}

test('what a start has left is given back', () => {
  const [before = 0, after = 0] = heldBeforeAndAfter(['--expose-gc']);
  expect(after).toBeLessThan(before - 8);
});

test('nothing is done where the runtime was not asked to allow it', () => {
  const [before = 0, after = 0] = heldBeforeAndAfter([]);
  expect(after).toBeGreaterThan(before - 1);
});
