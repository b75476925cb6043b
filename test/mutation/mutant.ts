/** A one-line change of a source file, and the seeded choice among such changes. */
import { seededRandom } from '@systole/kernel';

/** Replaces the characters from `start` up to `end`, which are on one line. */
export interface Edit {
  readonly start: number;
  readonly end: number;
  readonly text: string;
}

export interface Mutant {
  readonly file: string;
  readonly line: number;
  readonly before: string;
  readonly after: string;
}

export function mutantOf(file: string, source: string, { start, end, text }: Edit): Mutant {
  const lineStart = source.slice(0, start).lastIndexOf('\n') + 1;
  const [rest = ''] = source.slice(end).split('\n', 1);
  const head = source.slice(lineStart, start);
  return {
    file,
    line: source.slice(0, start).split('\n').length,
    before: head + source.slice(start, end) + rest,
    after: head + text + rest,
  };
}

export const applied = (source: string, { line, after }: Mutant): string =>
  source
    .split('\n')
    .with(line - 1, after)
    .join('\n');

/** Draws without replacement. A larger `count` extends the same sample. */
export function draw<Item>(items: readonly Item[], seed: number, count: number): readonly Item[] {
  const random = seededRandom(seed);
  const left = [...items];
  return Array.from({ length: Math.min(count, items.length) }).flatMap(() =>
    left.splice(random.integer(left.length), 1),
  );
}
