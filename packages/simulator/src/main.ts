/** The command line of the simulator, `npm run sim`. */
import { spawn } from 'node:child_process';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { availableParallelism, constants } from 'node:os';
import { parseArgs } from 'node:util';
import { describePlan, explainFailure, kindOf } from './failure.ts';
import type { FaultPlan } from './plan/fault-plan.ts';
import { readPlan } from './plan/plan-file.ts';
import { planFor, quickLimits, soakLimits } from './plan/plan-from-seed.ts';
import { mixedLimits, type PlanLimits, variations } from './plan/variations.ts';
import { run, type RunResult } from './run.ts';
import { shipped } from './shipped.ts';

const usage = `Usage: npm run sim -- [OPTIONS]
Simulates whole clusters in one process, driven by a seed.

  --seed 7             run one seed and print its transcript and fingerprint; the output is reproducible
  --seeds 200          run this many seeds, starting at --first (default: 1)
  --keep-going         with --seeds: continue after a broken law
  --minutes 5          run new seeds for this long, saving a shrunk plan of each new kind of failure in sim-failures/
  --soak               like --minutes, without a time limit; implies --long
  --from 11 --to 12    print only this part of the transcript, in seconds
  --quiet              print no transcript
  --jobs 2             with --seeds: number of processes (default: one per core for 40 seeds or more)
  --long               use longer fault phases and larger clusters
  --mixed              let each seed choose its own combination of the variations below
  --witness disk       give every cluster a witness: disk or http
${variations.map(({ flag, text }) => `  --${flag.padEnd(19)}${text}`).join('\n')}
  --plan FILE          run a saved or hand-written plan (format: packages/simulator/src/plan/plan-file.ts)
  --no-shrink          do not shrink a failing plan

A broken law prints the seed, the law, the shrunk plan and the end of the transcript, and exits with code 1.`;

const { values } = parseArgs({
  options: {
    seed: { type: 'string' },
    seeds: { type: 'string' },
    first: { type: 'string' },
    jobs: { type: 'string' },
    minutes: { type: 'string' },
    soak: { type: 'boolean', default: false },
    long: { type: 'boolean', default: false },
    mixed: { type: 'boolean', default: false },
    from: { type: 'string' },
    to: { type: 'string' },
    witness: { type: 'string' },
    ...Object.fromEntries(variations.map(({ flag }) => [flag, { type: 'boolean' } as const])),
    plan: { type: 'string' },
    'no-shrink': { type: 'boolean', default: false },
    quiet: { type: 'boolean', default: false },
    'keep-going': { type: 'boolean', default: false },
    help: { type: 'boolean', short: 'h', default: false },
  },
});

const chosen = variations.filter(({ flag }) => flag in values);
const isLong = values.long || values.soak;
const limits: PlanLimits = {
  ...(isLong ? soakLimits : quickLimits),
  ...witness(),
  ...Object.fromEntries(chosen.map(({ limit }) => [limit, true])),
};
const planOf = (seed: number): FaultPlan => planFor(seed, values.mixed ? mixedLimits(seed, limits) : limits);

/** Maximum time spent on shrinking a failing plan. */
const SHRINK_MAX_MS = 60_000;

/** Directory for plans that violated a law. Once the bug is fixed, its plan moves to `test/simulation/scenarios`. */
const FAILURE_DIRECTORY = 'sim-failures';

// When piped into a program such as `head`, exit as if killed by SIGPIPE. The exit code is non-zero because not all
// seeds have run.
process.stdout.on('error', (error: NodeJS.ErrnoException) => {
  if (error.code !== 'EPIPE') throw error;
  process.exit(128 + constants.signals.SIGPIPE);
});

const print = (text: string): void => void process.stdout.write(`${text}\n`);

if (values.help) print(usage);
else if (values.plan !== undefined) process.exitCode = planned(values.plan);
else if (values.seed !== undefined) process.exitCode = one(planOf(number(values.seed)));
else if (jobs() > 1) process.exitCode = await shared(jobs());
else process.exitCode = many();

function planned(file: string): number {
  const plan = readPlan(readFileSync(file, 'utf8'));
  if (plan.ok) return one(plan.value);
  print(`${file} is not a valid plan:\n${plan.error}`);
  return 64;
}

/** Runs one plan and prints its transcript. */
function one(plan: FaultPlan): number {
  print(describePlan(plan));
  const result = run(plan, shipped);
  const [from, to] = [Number(values.from ?? 0) * 1000, Number(values.to ?? Infinity) * 1000];
  if (!values.quiet) for (const line of result.transcript.lines(from, to)) print(line);
  print(
    `fingerprint ${result.fingerprint}   ${(result.virtualMs / 1000).toFixed(1)} virtual s, ${result.events} events`,
  );
  if (result.violation === undefined) return 0;
  report(result);
  return 1;
}

function witness(): Pick<PlanLimits, 'witness'> {
  const { witness: kind } = values;
  if (kind === undefined) return {};
  if (kind === 'disk' || kind === 'http') return { witness: kind };
  print(`--witness must be disk or http, not "${kind}"`);
  process.exit(64);
}

/** The number of processes that share the seeds. */
function jobs(): number {
  if (values.jobs !== undefined) return number(values.jobs);
  const isWorthIt = !values.soak && values.minutes === undefined && number(values.seeds ?? '20') >= 40;
  return isWorthIt ? Math.min(8, availableParallelism()) : 1;
}

/** Splits the seeds among child processes, which print their own results. Fails if any of them fails. */
async function shared(processes: number): Promise<number> {
  const [count, first] = [number(values.seeds ?? '20'), number(values.first ?? '1')];
  const size = Math.ceil(count / processes);
  const rest = process.argv.slice(2).filter((word, index, words) => {
    const isOf = (text: string | undefined): boolean => /^--(?:seeds|first|jobs)$/.test(text ?? '');
    return !isOf(word) && !isOf(words[index - 1]) && !/^--(?:seeds|first|jobs)=/.test(word);
  });
  const ranges = Array.from(
    { length: processes },
    (_, index) => [first + index * size, Math.min(size, count - index * size)] as const,
  );
  const codes = await Promise.all(
    ranges
      .filter(([, seeds]) => seeds > 0)
      .map(([from, seeds]) => {
        const words = [import.meta.filename, '--first', String(from), '--seeds', String(seeds), '--jobs', '1', ...rest];
        const child = spawn(process.execPath, words, { stdio: 'inherit' });
        return new Promise<number>((resolve) => {
          child.on('exit', (code) => resolve(code ?? 1));
        });
      }),
  );
  return Math.max(...codes);
}

/**
 * Runs many seeds. Stops at the first violation unless --keep-going is set. An endless run reports each new kind of
 * violation in full.
 */
function many(): number {
  const began = Date.now();
  const endless = values.soak || values.minutes !== undefined;
  const until = values.minutes === undefined ? Infinity : began + Number(values.minutes) * 60_000;
  const count = endless ? Infinity : number(values.seeds ?? '20');
  const first = values.first === undefined ? (endless ? began % 1_000_000_000 : 1) : number(values.first);
  let nodeMs = 0;
  let clusterMs = 0;
  let ran = 0;
  let broken = 0;
  const known = new Set<string>();
  const progress = (): string => {
    const seconds = ((Date.now() - began) / 1000).toFixed(1);
    const { user, system } = process.cpuUsage();
    const speed = clusterMs / 3_600_000 / ((user + system) / 60e6);
    return `${ran} seeds from ${first}, ${broken} with a broken law; ${(nodeMs / 3_600_000).toFixed(2)} node-hours in ${seconds} s, ${speed.toFixed(2)} cluster-hours per core-minute`;
  };
  for (let seed = first; ran < count && Date.now() < until; seed += 1) {
    const result = run(planOf(seed), shipped);
    ran += 1;
    nodeMs += result.virtualMs * result.plan.settings.nodes;
    clusterMs += result.virtualMs;
    if (result.violation !== undefined) {
      broken += 1;
      const kind = kindOf(result.violation);
      if (values['keep-going'] || (endless && known.has(kind)))
        print(
          `seed ${seed}: ${result.violation.law} at ${result.violation.at / 1000} s: ${result.violation.text.split('\n')[0]}`,
        );
      else report(result);
      known.add(kind);
      if (!endless && !values['keep-going']) break;
    }
    if ((endless || values['keep-going']) && ran % 100 === 0) print(progress());
  }
  print(progress());
  return broken === 0 ? 0 : 1;
}

/** Reports a violation and saves its shrunk plan. */
function report(result: RunResult): void {
  const began = Date.now();
  const failure = explainFailure(result, {
    subject: shipped,
    mayShrink: !values['no-shrink'],
    isLate: () => Date.now() - began > SHRINK_MAX_MS,
  });
  for (const line of failure.lines) print(line);
  mkdirSync(FAILURE_DIRECTORY, { recursive: true });
  const file = `${FAILURE_DIRECTORY}/${failure.law}-${result.plan.seed}.json`;
  writeFileSync(file, `${JSON.stringify(failure.plan, undefined, 2)}\n`);
  const words = [
    ...(isLong ? [' --long'] : []),
    ...(values.mixed ? [' --mixed'] : []),
    ...(values.witness === undefined ? [] : [` --witness ${values.witness}`]),
    ...chosen.map(({ flag }) => ` --${flag}`),
  ];
  print(
    `reproduce: npm run sim -- --seed ${result.plan.seed}${words.join('')}    shrunk: npm run sim -- --plan ${file}`,
  );
}

function number(text: string): number {
  const value = Number(text);
  if (Number.isSafeInteger(value) && value >= 0) return value;
  print(`"${text}" is not a non-negative integer`);
  process.exit(64);
}
