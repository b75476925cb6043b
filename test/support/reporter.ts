/** Prints progress and failures instead of a line for each file, and ends with the skipped tests and their reasons. */
import { appendFileSync } from 'node:fs';
import { basename } from 'node:path';
import { DefaultReporter, type TestCase, type TestModule, type TestSpecification, type TestSuite } from 'vitest/node';
import { tierOf } from '../tiers/selection.ts';
import type { Tier } from '../tiers/table.ts';
import { describeSkips, isAllowed, type Skip } from './skips.ts';
import { isStrictRun } from './tier.ts';

const progressIntervalMs = 15_000;

/** A file that takes longer than this is listed with its duration. */
const slowFileMs = 30_000;

/** The outermost reason counts: what a test needs is irrelevant if its whole suite cannot run. */
const reasonOf = (task: TestCase | TestSuite): string | undefined =>
  (task.parent.type === 'suite' ? reasonOf(task.parent) : undefined) ?? task.meta().skipReason;

function skipsOf(module: TestModule, tiers: readonly Tier[]): readonly Skip[] {
  // After a failed hook, Vitest reports the remaining tests as skipped.
  const hasFailed = module.state() === 'failed';
  const file = basename(module.moduleId).replace(/\.\w+\.ts$/u, '');
  return [...module.children.allTests()].flatMap((test) => {
    const result = test.result();
    if (result.state !== 'skipped' || !tiers.includes(tierOf(module.relativeModuleId, test.fullName))) return [];
    const reason = result.note ?? reasonOf(test);
    return reason === undefined && hasFailed ? [] : { file, reason };
  });
}

export class ProgressReporter extends DefaultReporter {
  readonly #tiers: readonly Tier[];
  #total = 0;
  #finished = 0;
  #reportedAt = 0;

  /** The tests of other tiers do not count as skipped. */
  constructor(tiers: readonly Tier[]) {
    super();
    this.#tiers = tiers;
  }

  override onTestRunStart(specifications: readonly TestSpecification[]): void {
    super.onTestRunStart(specifications);
    [this.#total, this.#finished, this.#reportedAt] = [specifications.length, 0, performance.now()];
  }

  protected override printTestModule(module: TestModule): void {
    const { duration } = module.diagnostic();
    if (module.state() === 'failed') super.printTestModule(module);
    else if (duration > slowFileMs) this.log(` ${module.relativeModuleId} took ${Math.round(duration / 1000)} s`);
    this.#finished += 1;
    // On a terminal, Vitest shows its own counters.
    if (this.isTTY || performance.now() - this.#reportedAt < progressIntervalMs) return;
    this.#reportedAt = performance.now();
    this.log(` ${this.#finished} of ${this.#total} test files finished`);
  }

  override onTestRunEnd(...results: Parameters<DefaultReporter['onTestRunEnd']>): void {
    super.onTestRunEnd(...results);
    const isFiltered = this.ctx.config.testNamePattern !== undefined;
    const skips = results[0]
      .flatMap((module) => skipsOf(module, this.#tiers))
      .filter(({ reason }) => reason !== undefined || !isFiltered);
    if (skips.length === 0) return;
    const summary = `${describeSkips(skips).join('\n')}\n`;
    this.log(`Skipped tests:\n${summary}`);
    // The scripts in .ci run Vitest several times, and repeat the summaries at the end.
    const collected = process.env['TEST_SKIPS_FILE'];
    if (collected !== undefined) appendFileSync(collected, summary);

    const unexpected = isStrictRun ? skips.filter((skip) => !isAllowed(skip)) : [];
    if (unexpected.length === 0) return;
    this.error('These tests must run in this tier. Install what they need, or allow it in test/support/skips.ts:');
    this.error(describeSkips(unexpected).join('\n'));
    process.exitCode = 1;
  }
}
