/** Replays the plans that once violated a law. They are spread over several test files, so that all CPUs are used. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { type FaultPlan, run, shipped } from '@systole/simulator';
import { describe, expect, test } from 'vitest';

const directory = join(import.meta.dirname, 'scenarios');
const parts = 3;

/** `part` is 1, 2 or 3. */
export function replaySavedPlans(part: number): void {
  describe('a plan that once violated a law', () => {
    test.for(readdirSync(directory).filter((_, index) => index % parts === part - 1))('%s', (file) => {
      const plan = JSON.parse(readFileSync(join(directory, file), 'utf8')) as FaultPlan;

      expect(run(plan, shipped).violation).toBeUndefined();
    });
  });
}
