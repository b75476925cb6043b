/** What the scripts in `.ci` change about a run. `test/tiers/table.ts` says which tests belong to which tier. */

/** Whether a test that lacks a requirement fails the run. The upper tiers install what they need. */
export const isStrictRun = process.env['TEST_TIER'] !== undefined;

/** The seed for generated input. It is fixed, so that a failure is caused by the change under test, unless `TEST_SEED` is set. */
export const seedOr = (fixed: number): number => Number(process.env['TEST_SEED'] ?? fixed);
