/** The test tier that is running. CONTRIBUTING.md describes the tiers. */

/** Whether this run includes the tests that are too slow for CI. */
export const isFullRun = process.env['TEST_TIER'] === 'full';
