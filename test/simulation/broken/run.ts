/**
 * `node test/simulation/broken/run.ts [PART OF A NAME]` applies each variant to a copy of the packages and runs seeds
 * until a law is violated. It prints one line per variant, and exits with status 1 if any variant survives.
 *
 * `--plans` selects the variants that have a saved plan. The others may need hundreds of seeds each, and `--sample SEED`
 * selects a few of them.
 */
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { draw } from '../../mutation/mutant.ts';
import { root } from '../../support/repository.ts';
import { tryDefects } from './copy.ts';
import { type Variant, variants } from './variants.ts';

const FIRST_SEED = 100_001;
const SAMPLE_SIZE = 8;

/** Runs the simulator of the copy, and returns the first violation. */
function simulate(copy: string, words: readonly string[]): { readonly seed: number; readonly law: string } | undefined {
  const program = join(copy, 'packages/simulator/src/main.ts');
  const { status, stdout } = spawnSync(process.execPath, [program, ...words, '--no-shrink'], {
    encoding: 'utf8',
    cwd: copy,
    maxBuffer: 1e8,
  });
  if (status === 0) return undefined;
  const [, seed, law] = /^seed (\d+): law (\S+) broken/m.exec(stdout) ?? [];
  if (seed === undefined || law === undefined) throw new Error(stdout.slice(-2000));
  return { seed: Number(seed), law };
}

/** The law that caught the variant and the position of its seed; undefined if the variant survived. */
function caught(variant: Variant, copy: string): string | undefined {
  const { first = FIRST_SEED, seeds, took, with: having = [], scenario } = variant;
  if (scenario !== undefined)
    return simulate(copy, ['--plan', join(import.meta.dirname, '../scenarios', scenario), '--quiet'])?.law;
  const search = (from: number, count: number, code = copy) =>
    simulate(code, ['--first', String(from), '--seeds', String(count), '--jobs', '1', ...having]);
  // The seed that caught the variant last time usually does so again, which saves the search.
  const found = search(first + took - 1, 1) ?? search(first, seeds);
  if (found === undefined) return undefined;
  if (search(found.seed, 1, root) !== undefined)
    throw new Error(`"${variant.name}": seed ${[found.seed, ...having].join(' ')} also fails without the defect`);
  return `${found.law} after ${found.seed - first + 1} seeds`;
}

function selected(): readonly Variant[] {
  const { values, positionals } = parseArgs({
    allowPositionals: true,
    options: { plans: { type: 'boolean', default: false }, sample: { type: 'string' } },
  });
  const named = variants.filter(({ name }) => name.includes(positionals[0] ?? ''));
  const { plans = [], seeds = [] } = Object.groupBy(named, (one) => (one.scenario === undefined ? 'seeds' : 'plans'));
  if (values.plans) return plans;
  return values.sample === undefined ? named : draw(seeds, Number(values.sample), SAMPLE_SIZE);
}

await tryDefects(selected(), caught);
