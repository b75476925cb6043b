// One project for each kind of test. CONTRIBUTING.md describes them.
import './test/support/require-linux.ts';
import { globSync, readFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { defineConfig } from 'vitest/config';
import { ProgressReporter } from './test/support/reporter.ts';
import { netnsFiles, rowOf, selectedBy, tiersOf } from './test/tiers/selection.ts';

const seconds = 1000;

/**
 * Only tests that need root are retried, once, and only in CI: they run in real time on a shared machine. The report names each
 * test that needed the retry, and why. Everywhere else a retry could only hide nondeterminism or state shared between tests.
 */
const rootRetry = process.env['CI'] === 'true' ? 1 : 0;

/** One more than the number of CPUs, because tests of disks, agents and terminals mostly wait. */
const maxWorkers = availableParallelism() + 1;

const maySkip = (file: string): boolean => /\b(?:skip|skipIf|runIf)\b/u.test(readFileSync(file, 'utf8'));

/** Tests that only compute. They use no real clock, so CI runs them in the background, where they may take long. */
const simulations = ['test/{model,oracle,simulation}/**/*.test.ts'];
const properties = ['packages/*/test/**/*.property.ts'];

const mode = process.argv.find((word) => word.startsWith('--mode='))?.slice('--mode='.length);

const tiers = mode === 'quick' ? (['quick'] as const) : selectedBy(process.env['TEST_TIER']);

/**
 * The files that this run omits. CI and the gate divide those that a quick run may not have completed between `--mode=background`, for
 * the tests that only compute, and `--mode=remaining`.
 */
function omitted(
  include: readonly string[],
  isDivided = mode === 'remaining' || mode === 'background',
): readonly string[] {
  if (isDivided && [simulations, properties].some((one) => one === include) !== (mode === 'background')) return include;
  const isDue = (file: string): boolean =>
    tiersOf(file).some(
      (tier) => tiers.some((one) => one === tier) && (tier !== 'quick' || !isDivided || maySkip(file)),
    );
  return globSync(include).filter((file) => !isDue(file));
}

/** V8's coverage is imprecise for cached code. */
const compileCache = process.argv.includes('--coverage') ? [] : ['test/support/compile-cache.ts'];

const project = (name: string, include: readonly string[], testTimeout = 30 * seconds) => ({
  test: {
    name,
    // Files share a process and its module cache. Loading the modules for each file takes longer than the tests.
    isolate: false,
    // Node.js runs the TypeScript sources itself, which is faster than transforming them with Vite.
    experimental: { viteModuleRunner: false, nodeLoader: false },
    include: [...include],
    exclude: [...omitted(include)],
    setupFiles: [...compileCache, 'test/support/fixed-seed.ts', 'test/tiers/skip-others.ts'],
    provide: { tiers },
    testTimeout: mode === 'background' ? 1800 * seconds : testTimeout,
    hookTimeout: mode === 'background' ? 1800 * seconds : testTimeout,
  },
});

/** The projects that need no root. A quick run merges them, because every project's workers load the sources again. */
const kinds: readonly (readonly [name: string, include: readonly string[], testTimeout?: number])[] = [
  ['unit', ['packages/*/test/**/*.test.ts', 'test/{fuzz,mutation}/*.test.ts']],
  ['property', properties, 120 * seconds],
  ['contract', ['packages/*/contract/**/*.test.ts'], 60 * seconds],
  ['transcripts', ['test/transcripts/**/*.test.ts'], 60 * seconds],
  ['simulation', simulations, 120 * seconds],
  ['conformance', ['test/conformance/**/*.test.ts'], 300 * seconds],
  ['terminal', ['test/terminal/**/*.test.ts'], 120 * seconds],
  ['tidy', ['test/tidy/**/*.test.ts'], 60 * seconds],
  ['released', ['test/released/**/*.test.ts'], 60 * seconds],
];

const rootProject = (name: string, include: readonly string[], more: object) => ({
  test: {
    name,
    include: [...include],
    exclude: [...omitted(include, false)],
    globalSetup: ['test/netns/programs.ts'],
    setupFiles: ['test/tiers/skip-others.ts', 'test/netns/report-retries.ts'],
    provide: { tiers },
    testTimeout: 180 * seconds,
    hookTimeout: 120 * seconds,
    retry: rootRetry,
    ...more,
  },
});

const { heavy: heavyFiles = [], light: lightFiles = [] } = Object.groupBy(
  netnsFiles(),
  (file) => rowOf(file).weight ?? 'light',
);

export default defineConfig({
  test: {
    maxWorkers,
    reporters: [new ProgressReporter(tiers)],
    coverage: { include: ['packages/*/src/**/*.ts'], reporter: ['text-summary', 'html'] },
    projects: [
      ...(mode === 'quick'
        ? [
            project(
              'quick',
              kinds.flatMap(([, include]) => include),
              120 * seconds,
            ),
          ]
        : kinds.map(([name, include, timeout]) => project(name, include, timeout))),
      rootProject('netns', lightFiles, {
        maxWorkers: 3,
        sequence: { groupOrder: 1 },
      }),
      rootProject('netns-alone', heavyFiles, {
        maxWorkers: 1,
        maxConcurrency: availableParallelism(),
        sequence: { groupOrder: 2 },
      }),
    ],
  },
});
