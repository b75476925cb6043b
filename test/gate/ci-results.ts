/** Finds the results of `.ci/run` that the gate can accept. It leaves a file `COMMIT SECONDS` for each step that has passed. */
import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { hashOf, readTree } from './inputs.ts';
import type { Part } from './parts.ts';
import type { Attempt } from './results.ts';

/** Undefined unless the part is a step of CI that has passed on a commit with the same `inputs`. */
export function attemptOfCi(checkout: string, part: Part, inputs: string): Attempt | undefined {
  const path = part.ciStep && join(checkout, '.ci/results/ci', part.ciStep);
  if (path === undefined || !existsSync(path)) return undefined;
  const [, commit, seconds] = /^([\da-f]{40}) (\d+)\n$/u.exec(readFileSync(path, 'utf8')) ?? [];
  if (commit === undefined) throw new Error(`${path} is not a result of .ci/run; delete it`);
  // The commit may have been rebased and pruned since.
  if (spawnSync('git', ['cat-file', '-e', commit], { cwd: checkout }).status !== 0) return undefined;
  const isSame = hashOf(part, readTree(checkout, commit)) === inputs;
  return isSame ? { inputs, hasPassed: true, seconds: Number(seconds) } : undefined;
}
