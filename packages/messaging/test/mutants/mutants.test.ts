/** Keeps the mutant list in sync with the code. A mutant whose search text or test no longer exists checks nothing. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { mutants } from './mutants.ts';

const read = (...path: readonly string[]): string => readFileSync(join(import.meta.dirname, ...path), 'utf8');

describe('a mutant', () => {
  test.for(mutants)('refers to an existing line and test: $name', ({ file, find, killedBy }) => {
    expect(read('../../src', file).split(find)).toHaveLength(2);
    if ('test' in killedBy) expect(read('..', `${killedBy.test}.test.ts`)).toContain(killedBy.name);
  });
});
