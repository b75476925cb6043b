/** The latest result of each part. The file is committed, so that a new machine continues where another has stopped. */
import { readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

export const resultsFile = '.ci/gate-results.json';

export interface Attempt {
  /** The hash of the part's command and input files. */
  readonly inputs: string;
  readonly hasPassed: boolean;
  readonly seconds: number;
  /** Absent for a result of `.ci/run`, which does not measure it. */
  readonly cpuSeconds?: number;
}

export interface Result extends Attempt {
  /** The failed attempts with these inputs. They are counted so that a repetition cannot hide a flaky test. */
  readonly failures: number;
}

export type Results = Readonly<Record<string, Result>>;

export const readResults = (checkout: string): Results =>
  JSON.parse(readFileSync(join(checkout, resultsFile), 'utf8')) as Results;

/** Writes one line for each part, so that Git can merge the results of two machines. */
export function writeByPart(path: string, results: Readonly<Record<string, object>>): void {
  const lines = Object.keys(results)
    .toSorted()
    .map((name) => `  ${JSON.stringify(name)}: ${JSON.stringify(results[name])}`);
  writeFileSync(`${path}.new`, `{\n${lines.join(',\n')}\n}\n`, { flush: true });
  renameSync(`${path}.new`, path);
}

export const resultAfter = (previous: Result | undefined, attempt: Attempt): Result => ({
  ...attempt,
  failures: (previous?.inputs === attempt.inputs ? previous.failures : 0) + (attempt.hasPassed ? 0 : 1),
});

export type State = 'not run' | 'outdated' | 'FAILED' | 'FLAKY' | 'passed';

export function stateOf(result: Result | undefined, inputs: string): State {
  if (result === undefined) return 'not run';
  if (result.inputs !== inputs) return 'outdated';
  if (!result.hasPassed) return 'FAILED';
  return result.failures === 0 ? 'passed' : 'FLAKY';
}

/** Outdated results count too, as the best estimate of their part's next run. */
export const cpuSecondsOf = (results: Results, names: readonly string[]): number =>
  names.reduce((sum, name) => sum + (results[name]?.cpuSeconds ?? 0), 0);
