/**
 * `node run-tests.ts FILE...` runs test files in the given order, and stops at the first failure. It prints that
 * failure, or "passed", as its last line. It avoids the projects of the main configuration, which take seconds to load.
 */
import { relative } from 'node:path';
import process from 'node:process';
import { BaseSequencer, startVitest, type TestSpecification } from 'vitest/node';

const files = process.argv.slice(2);
const position = ({ moduleId }: TestSpecification): number => files.indexOf(relative('.', moduleId));

class GivenOrder extends BaseSequencer {
  override sort(specifications: TestSpecification[]): Promise<TestSpecification[]> {
    return Promise.resolve(specifications.toSorted((a, b) => position(a) - position(b)));
  }
}

const vitest = await startVitest('test', [], {
  config: false,
  watch: false,
  cache: false,
  include: files,
  bail: 1,
  maxWorkers: 1,
  isolate: false,
  experimental: { viteModuleRunner: false, nodeLoader: false },
  setupFiles: ['test/support/compile-cache.ts', 'test/support/fixed-seed.ts'],
  // The caller limits the whole run, so a busy machine does not make a test fail.
  testTimeout: 0,
  hookTimeout: 0,
  sequence: { sequencer: GivenOrder },
  reporters: [{}],
});

const failures = vitest.state.getTestModules().flatMap((module) => {
  const [test] = module.children.allTests('failed');
  if (test !== undefined) return `${module.relativeModuleId}: ${test.name}`;
  return module.state() === 'failed' ? `${module.relativeModuleId}: ${module.errors()[0]?.message}` : [];
});
if (vitest.state.getUnhandledErrors().length > 0) failures.push('an unhandled error');
console.log(failures[0]?.split('\n', 1)[0] ?? 'passed');
process.exit(0);
