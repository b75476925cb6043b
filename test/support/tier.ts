/** The test tier that is running. CONTRIBUTING.md describes the tiers. */

const tier = process.env['TEST_TIER'];
if (tier !== undefined && tier !== 'ci' && tier !== 'full')
  throw new Error(`TEST_TIER is "${tier}": set it to "ci" or "full", or unset it`);

/** Whether this run includes the tests that are too slow for CI. */
export const isFullRun = tier === 'full';

/** Whether a test that lacks a requirement fails the run. Both upper tiers install what they need. */
export const isStrictRun = tier !== undefined;

/** The reason to skip a test of the last tier, or undefined in that tier. */
export const tooSlow: string | undefined = isFullRun ? undefined : 'runs only in .ci/gate, or with TEST_TIER=full';

/** The seed for generated input. It is fixed, so that a failure is caused by the change under test, unless `TEST_SEED` is set. */
export const seedOr = (fixed: number): number => Number(process.env['TEST_SEED'] ?? fixed);
