import { globSync } from 'node:fs';
import { expect, test } from 'vitest';
import { root } from '../support/repository.ts';
import { applied, draw, type Edit, mutantOf } from './mutant.ts';
import { shellEdits } from './shell-edits.ts';
import { exceptions, filesOf, targets } from './targets.ts';
import { typescriptEdits } from './typescript-edits.ts';

const mutatedLines = (source: string, editsOf: (source: string) => readonly Edit[]): readonly string[] =>
  editsOf(source).map((edit) => mutantOf('file', source, edit).after.trim());

test('TypeScript loses a condition, an operand or a statement, but keeps its invariants and messages', () => {
  const source = '// naïve\ninvariant(a === b);\nif (a < b && !c)\n  remove(`${a === b}`);';
  expect(mutatedLines(source, typescriptEdits)).toEqual([
    'if (false)',
    'if (true && !c)',
    'if (a < b && true)',
    'if (a >= b && !c)',
    'if (a < b && c)',
    ';',
  ]);
});

test('a shell script loses a guard or a command, but keeps its comments, strings and assignments', () => {
  const source = `f() {
	# [ a = b ]
	[ -n "$x" ] || return
	y='[ a = b ]'
	cat <<END
	sync
END
	rm "$y"
}`;
  expect(mutatedLines(source, shellEdits)).toEqual([
    '[ -z "$x" ] || return',
    'false || return',
    '[ -n "$x" ] || true',
    ':',
  ]);
});

test('a mutant changes only its own line', () => {
  expect(applied('a\na\na', mutantOf('file', 'a\na\na', { start: 2, end: 3, text: 'b' }))).toBe('a\nb\na');
});

test('a seed always draws the same sample, without repetition', () => {
  const items = [1, 2, 3, 4, 5];
  expect(draw(items, 7, 9).toSorted((a, b) => a - b)).toEqual(items);
  expect(draw(items, 7, 2)).toEqual(draw(items, 7, 5).slice(0, 2));
});

test('every pattern of the targets matches a file', () => {
  const patterns = targets.flatMap(({ files, tests }) => [...files, ...tests]).concat(...Object.values(exceptions));
  expect(patterns.filter((pattern) => globSync(pattern, { cwd: root }).length === 0)).toEqual([]);
});

test('a directory is a target without its exceptions', () => {
  const files = targets.flatMap(filesOf);
  expect(files).toEqual(
    expect.arrayContaining(['packages/pe/src/placement/promotion.ts', 'packages/ra/agents/vip/vip']),
  );
  expect(files.filter((file) => /^packages\/pe\/src\/explain|\.md$/u.test(file))).toEqual([]);
});
