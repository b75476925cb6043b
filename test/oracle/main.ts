/** Checks the policy engine against the reference on many generated experiments: `npm run oracle`. */
import process from 'node:process';
import { parseArgs } from 'node:util';
import { currentEngine, engineModule, loadEngine } from '../support/released-engine.ts';
import { Crowd, withStickiness } from './crowd.ts';
import { generateExperiment, generateTimedExperiment } from './generate.ts';
import { reviewed } from './reviewed.ts';
import { reducedExample, tryExperiment } from './trial.ts';

const usage = `Usage: npm run oracle -- [OPTION...]

  --seed N       the first seed (default: 1)
  --seeds N      the number of seeds (default: 5000)
  --kinds LIST   run these kinds for every seed (default: basic for all, timed for every 5th, crowded for every 100th)
                   basic    failures and commands, while the clock stands still
                   timed    also health checks, maintenance, moves and retries
                   crowded  the same, with each decision repeated among unrelated resources
  --blocks N     the size of a crowd, in blocks of 22 unrelated resources (default: 6)
  --examples N   print this many reduced examples for each violated law (default: 1)
  --release REF  check the engine of another commit
  --reviewed     run the fixed range of test/oracle/reviewed.ts, and compare the violations with its list

Exit status: 1 if a law is violated or, with --reviewed, if the violations differ from the list.`;

const { values: options } = parseArgs({
  options: {
    seed: { type: 'string', default: '1' },
    seeds: { type: 'string', default: '5000' },
    kinds: { type: 'string' },
    blocks: { type: 'string', default: '6' },
    examples: { type: 'string', default: '1' },
    release: { type: 'string' },
    reviewed: { type: 'boolean', default: false },
    help: { type: 'boolean', default: false },
  },
});
const range = options.reviewed ? [reviewed.firstSeed, reviewed.seeds].map(String) : [options.seed, options.seeds];
const numbers = [...range, options.examples, options.blocks];
/** By default, the slower kinds use only some of the seeds. */
const allKinds = {
  basic: { every: 1, generate: generateExperiment },
  timed: { every: 5, generate: generateTimedExperiment },
  crowded: { every: 100, generate: (seed: number) => withStickiness(generateTimedExperiment(seed)) },
};
const kinds = options.kinds?.split(',') ?? [];
if (
  options.help ||
  !kinds.every((kind) => Object.hasOwn(allKinds, kind)) ||
  !numbers.every((text) => /^\d+$/u.test(text))
) {
  console.log(usage);
  process.exit(options.help ? 0 : 2);
}

const [first = 0, count = 0, examples, blocks = 0] = numbers.map(Number);
const engine = options.release === undefined ? currentEngine : await loadEngine(engineModule(options.release));
const crowd = new Crowd(engine, blocks);
const runs = Array.from({ length: count }, (_, index) => first + index).flatMap((seed) =>
  Object.entries(allKinds)
    .filter(([kind, { every }]) => (options.kinds === undefined ? seed % every === 0 : kinds.includes(kind)))
    .map(([kind, { generate }]) => ({
      name: `${seed} (${kind})`,
      generate: () => generate(seed),
      crowd: kind === 'crowded' ? crowd : undefined,
    })),
);
let situations = 0;
const failures = runs.flatMap((run) => {
  const trial = tryExperiment(engine, run.generate(), run);
  situations += trial.situations;
  return [...new Set(trial.violations.map(([law]) => law))].map((law) => ({ law, run }));
});
const labelOf = ({ law, run }: (typeof failures)[number]): string => `${run.name}: ${law}`;
const known = new Set(options.reviewed ? reviewed.violations : []);
const unknown = failures.filter((failure) => !known.has(labelOf(failure)));
const gone = known.difference(new Set(failures.map(labelOf)));
const byLaw = Map.groupBy(unknown, ({ law }) => law);
for (const [law, own] of byLaw)
  for (const { run } of own.slice(0, examples))
    console.log(`Seed ${run.name}\n${reducedExample(engine, run.generate(), law, run)}\n`);
for (const [law, own] of byLaw) {
  const names = own.slice(0, 8).map(({ run }) => run.name);
  console.log(`${String(own.length).padStart(6)}  ${law}: ${names.join(', ')}`);
}
const failed = new Set(failures.map(({ run }) => run)).size;
console.log(`${runs.length} experiments, ${situations} situations, ${failed} experiments with a violation`);
if (options.reviewed) for (const failure of unknown) console.log(`Not in test/oracle/reviewed.ts: ${labelOf(failure)}`);
for (const label of gone) console.log(`No longer violated; remove it from test/oracle/reviewed.ts: ${label}`);
if (unknown.length > 0 || gone.size > 0) process.exitCode = 1;
