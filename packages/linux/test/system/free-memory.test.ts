import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import process from 'node:process';
import { expect, test } from 'vitest';

const module = join(import.meta.dirname, '../../src/system/free-memory.ts');

/** A thread's heap size in megabytes before and after freeing memory, when most of its objects are garbage. */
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

test('garbage from startup is returned to the system', () => {
  const [before = 0, after = 0] = heldBeforeAndAfter(['--expose-gc']);
  expect(after).toBeLessThan(before - 8);
});

test('nothing happens without --expose-gc', () => {
  const [before = 0, after = 0] = heldBeforeAndAfter([]);
  expect(after).toBeGreaterThan(before - 1);
});
