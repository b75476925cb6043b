/** Checks the policy engine against the reference on many generated experiments: `npm run oracle`. */
import process from 'node:process';
import { parseArgs } from 'node:util';
import { currentEngine, engineModule, loadEngine } from '../support/released-engine.ts';
import { generateExperiment } from './generate.ts';
import { reducedExample, tryExperiment } from './trial.ts';

const usage = `Usage: npm run oracle -- [OPTION...]

  --seed N       the first experiment (default: 1)
  --seeds N      the number of experiments (default: 5000)
  --examples N   print this many reduced examples for each violated law (default: 1)
  --release REF  check the engine of another commit

Exit status: 1 if a law is violated.`;

const { values: options } = parseArgs({
  options: {
    seed: { type: 'string', default: '1' },
    seeds: { type: 'string', default: '5000' },
    examples: { type: 'string', default: '1' },
    release: { type: 'string' },
    help: { type: 'boolean', default: false },
  },
});
const numbers = [options.seed, options.seeds, options.examples];
if (options.help || !numbers.every((text) => /^\d+$/u.test(text))) {
  console.log(usage);
  process.exit(options.help ? 0 : 2);
}

const [first = 0, count = 0, examples] = numbers.map(Number);
const engine = options.release === undefined ? currentEngine : await loadEngine(engineModule(options.release));
const seedsByLaw = new Map<string, number[]>();
let situations = 0;
for (let seed = first; seed < first + count; seed++) {
  const trial = tryExperiment(engine, generateExperiment(seed));
  situations += trial.situations;
  for (const law of new Set(trial.violations.map(([name]) => name)))
    seedsByLaw.set(law, [...(seedsByLaw.get(law) ?? []), seed]);
}
for (const [law, seeds] of seedsByLaw)
  for (const seed of seeds.slice(0, examples))
    console.log(`Seed ${seed}\n${reducedExample(engine, generateExperiment(seed), law)}\n`);
for (const [law, seeds] of seedsByLaw)
  console.log(`${String(seeds.length).padStart(6)}  ${law}: ${seeds.slice(0, 8).join(' ')}`);
console.log(
  `${count} experiments, ${situations} situations, ${new Set([...seedsByLaw.values()].flat()).size} experiments with a violation`,
);
if (seedsByLaw.size > 0) process.exitCode = 1;
