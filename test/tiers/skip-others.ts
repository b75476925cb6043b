/** Skips the tests that the table assigns to a tier that is not running. */
import { beforeEach, inject } from 'vitest';
import { tierOf } from './selection.ts';

beforeEach(({ task, skip }) => {
  const tier = tierOf(task.file.name, task.fullTestName);
  skip(!inject('tiers').includes(tier), `belongs to the tier ${tier}`);
});
