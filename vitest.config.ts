// One project a level of test; the levels and what belongs where are in CONTRIBUTING.md.
import { availableParallelism } from 'node:os';
import { defineConfig } from 'vitest/config';

const seconds = 1000;

/**
 * Only rooted tests are retried, once, and only in CI: they run in real time on a shared machine. The report names each
 * test that needed the retry. Everywhere else a retry could only hide nondeterminism or state shared between tests.
 */
const rootedRetry = process.env['CI'] === 'true' ? 1 : 0;

/** One more than there are processors: tests of disks, agents and terminals mostly wait. */
const maxWorkers = availableParallelism() + 1;

const project = (name: string, include: readonly string[], testTimeout = 30 * seconds) => ({
  test: {
    name,
    // Files share a process, and with it what they import: loading that again for each took longer than the tests.
    isolate: false,
    maxWorkers,
    include: [...include],
    setupFiles: ['test/support/fixed-seed.ts'],
    testTimeout,
    hookTimeout: testTimeout,
  },
});

/** Rooted tests that load every processor, or bring kernels that need them; the others mostly wait, and three of them go at once. */
const alone = [
  'booth',
  'cluster-file-system',
  'drbd',
  'director-pair',
  'ipvs',
  'scsi-fencing',
  'self-fencing',
  'shared-volume-group',
  'starvation',
].map((name) => `test/netns/${name}.test.ts`);

const rooted = (name: string, include: readonly string[], more: object) => ({
  test: {
    name,
    include: [...include],
    globalSetup: ['test/netns/programs.ts'],
    testTimeout: 180 * seconds,
    hookTimeout: 120 * seconds,
    retry: rootedRetry,
    ...more,
  },
});

export default defineConfig({
  test: {
    projects: [
      project('unit', ['packages/*/test/**/*.test.ts', 'test/fuzz/*.test.ts']),
      project('property', ['packages/*/test/**/*.property.ts'], 120 * seconds),
      project('contract', ['packages/*/contract/**/*.test.ts'], 60 * seconds),
      project('transcripts', ['test/transcripts/**/*.test.ts'], 60 * seconds),
      project('simulation', ['test/simulation/**/*.test.ts'], 120 * seconds),
      project('conformance', ['test/conformance/**/*.test.ts'], 300 * seconds),
      project('terminal', ['test/terminal/**/*.test.ts'], 120 * seconds),
      project('tidy', ['test/tidy/**/*.test.ts'], 60 * seconds),
      project('released', ['test/released/**/*.test.ts'], 60 * seconds),
      rooted('netns', ['test/netns/**/*.test.ts'], { exclude: alone, maxWorkers: 3, sequence: { groupOrder: 1 } }),
      rooted('netns-alone', alone, { maxWorkers: 1, sequence: { groupOrder: 2 } }),
    ],
  },
});
