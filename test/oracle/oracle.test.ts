/** Checks the policy engine against the reference on a fixed sample. `npm run oracle` checks many more experiments. */
import { expect, test } from 'vitest';
import { currentEngine } from '../support/released-engine.ts';
import { Crowd, withStickiness } from './crowd.ts';
import { examples } from './examples.ts';
import { generateExperiment, generateTimedExperiment } from './generate.ts';
import { tryExperiment } from './trial.ts';

/** Experiments that have revealed a fault in the engine. */
const revealing = [
  10, 20, 26, 31, 56, 86, 114, 241, 303, 429, 611, 644, 771, 853, 894, 929, 1030, 1099, 1396, 1556, 1725, 1813, 2004,
  2736, 2783, 3100, 3295, 4273, 4594, 6269, 7238, 9665, 10_552, 727_803_601, 727_803_695,
];
const sample = (length: number): readonly number[] => Array.from({ length }, (_, index) => 100_001 + index);

test.each([
  ['experiments that once failed', revealing, generateExperiment],
  ['experiments with a clock that once failed', [166, 229, 727_803_695], generateTimedExperiment],
  ['a sample of experiments', sample(120), generateExperiment],
  ['a sample with health checks, maintenance, moves and retries', sample(15), generateTimedExperiment],
])('no law is violated in %s', (_, seeds, generate) => {
  const violations = seeds.flatMap((seed) =>
    tryExperiment(currentEngine, generate(seed)).violations.map((one) => `seed ${seed}: ${one.join(': ')}`),
  );
  expect(violations).toEqual([]);
});

test.each(Object.entries(examples))('no law is violated if %s', (_, example) => {
  expect(tryExperiment(currentEngine, example()).violations).toEqual([]);
});

test('unrelated resources change no decision in a sample of experiments', () => {
  const crowd = new Crowd(currentEngine, 4);
  const experiments = sample(3).map((seed) => withStickiness(generateTimedExperiment(seed)));
  expect(experiments.flatMap((one) => tryExperiment(currentEngine, one, { crowd }).violations)).toEqual([]);
});
