/** Checks the policy engine against the reference on a fixed sample. `npm run oracle` checks many more experiments. */
import { expect, test } from 'vitest';
import { currentEngine } from '../support/released-engine.ts';
import { generateExperiment } from './generate.ts';
import { tryExperiment } from './trial.ts';

/** Experiments that have revealed a fault in the engine. */
const revealing = [
  10, 20, 26, 31, 56, 86, 114, 241, 303, 429, 611, 644, 771, 853, 894, 929, 1030, 1099, 1396, 1556, 1725, 1813, 2004,
  2736, 2783, 3100, 3295, 4273, 4594, 6269, 7238, 9665, 10_552,
];
const sample = Array.from({ length: 200 }, (_, index) => 100_001 + index);

test.each([
  ['experiments that once failed', revealing],
  ['a sample of experiments', sample],
])('no law is violated in %s', (_, seeds) => {
  const violations = seeds.flatMap((seed) =>
    tryExperiment(currentEngine, generateExperiment(seed)).violations.map((one) => `seed ${seed}: ${one.join(': ')}`),
  );
  expect(violations).toEqual([]);
});
