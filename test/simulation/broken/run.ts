/**
 * `node test/simulation/broken/run.ts [PART OF A NAME]` applies each variant to a copy of the packages and runs seeds
 * until a law is violated. It prints one line per variant, and exits with status 1 if any variant survives.
 */
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { tryDefects } from './copy.ts';
import { type Variant, variants } from './variants.ts';

const FIRST_SEED = 100_001;

/** The law that caught the variant and the number of seeds needed; undefined if the variant survived. */
function caught({ first = FIRST_SEED, seeds, with: having = [], scenario }: Variant, copy: string): string | undefined {
  const words =
    scenario === undefined
      ? ['--first', String(first), '--seeds', String(seeds), '--jobs', '1', '--no-shrink', ...having]
      : ['--plan', join(import.meta.dirname, '../scenarios', scenario), '--quiet', '--no-shrink'];
  const { status, stdout } = spawnSync(process.execPath, [join(copy, 'packages/simulator/src/main.ts'), ...words], {
    encoding: 'utf8',
    cwd: copy,
    maxBuffer: 1e8,
  });
  if (status === 0) return undefined;
  const [, seed, law] = /^seed (\d+): law (\S+) broken/m.exec(stdout) ?? [];
  if (seed === undefined || law === undefined) throw new Error(stdout.slice(-2000));
  return `${law} after ${scenario === undefined ? Number(seed) - first + 1 : 1} seeds`;
}

const chosen = variants.filter(({ name }) => name.includes(process.argv[2] ?? ''));
await tryDefects(chosen, caught);
