/** `npm run mutate`: plants one-line mistakes, chosen by seed, and prints those that the quick tests do not notice. */
import { spawnSync } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { basename, extname, join, normalize } from 'node:path';
import process from 'node:process';
import { setImmediate } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { copyWorkspace } from '../simulation/broken/copy.ts';
import { read, root } from '../support/repository.ts';
import { applied, draw, type Mutant, mutantOf } from './mutant.ts';
import { shellEdits } from './shell-edits.ts';
import { filesOf, type Target, targets, testsOf } from './targets.ts';
import { typescriptEdits } from './typescript-edits.ts';

const usage = `Usage: npm run mutate -- [OPTION...] [TARGET...]

Changes one line at a time in a copy of the working tree, and runs the related quick tests in a sandbox. It needs
unshare and ip, and either root or user namespaces. A mutant that passes the tests but not the type checker is
reported as invalid, and is not counted.

  TARGET      use only the targets whose names start with this: ${targets.map(({ name }) => name).join(', ')}
  --seed N    draw the same mutants from the same sources again (default: a random seed)
  --count N   the number of mutants (default: 20)
  --at LIST   draw only from these files or lines, such as keep.sh,advance.ts:69
  --list      print the mutants without running any tests

Exit status: 1 if a mutant survives, 2 if the tests cannot be run.`;

/** A mutant counts as an endless loop once its tests take this many times as long as they do without it. */
const slowdownMax = 5;
const limitMinMs = 60_000;
const unchangedLimitMs = 900_000;
const timedOut = 'a timeout';

function fail(message: string): never {
  console.error(message);
  process.exit(2);
}

const syntax = {
  allowPositionals: true,
  options: {
    seed: { type: 'string', default: String(randomInt(1_000_000)) },
    count: { type: 'string', default: '20' },
    at: { type: 'string' },
    list: { type: 'boolean', default: false },
    help: { type: 'boolean', short: 'h', default: false },
  },
} as const;

function parseCommandLine(): ReturnType<typeof parseArgs<typeof syntax>> {
  try {
    return parseArgs(syntax);
  } catch (error) {
    return fail(`${error instanceof Error ? error.message : String(error)}\n\n${usage}`);
  }
}

const { values: options, positionals: prefixes } = parseCommandLine();
if (options.help) {
  console.log(usage);
  process.exit(0);
}
if (!/^\d+$/u.test(options.seed) || !/^[1-9]\d*$/u.test(options.count))
  fail(`--seed needs a whole number, and --count a positive one.\n\n${usage}`);
for (const prefix of prefixes)
  if (!targets.some(({ name }) => name.startsWith(prefix))) fail(`No target starts with "${prefix}".\n\n${usage}`);

function mutantsIn(file: string): readonly Mutant[] {
  const source = read(file);
  return (file.endsWith('.ts') ? typescriptEdits : shellEdits)(source).map((edit) => mutantOf(file, source, edit));
}

const places = options.at?.split(',').map(normalize);
const isAt = ({ file, line }: Mutant, place: string): boolean =>
  file.endsWith(place) || `${file}:${line}`.endsWith(place);
const isWanted = (mutant: Mutant): boolean => places?.some((place) => isAt(mutant, place)) ?? true;

const describe = ({ file, line, before, after }: Mutant): string =>
  `${file}:${line}\n  - ${before.trim()}\n  + ${after.trim()}`;

const candidates = targets
  .filter(({ name }) => prefixes.length === 0 || prefixes.some((prefix) => name.startsWith(prefix)))
  .flatMap((target) =>
    filesOf(target)
      .flatMap(mutantsIn)
      .filter(isWanted)
      .map((mutant) => ({ target, mutant })),
  );
for (const place of places ?? [])
  if (!candidates.some(({ mutant }) => isAt(mutant, place)))
    fail(`Nothing can be mutated at ${place}. See test/mutation/targets.ts.`);
if (candidates.length === 0) fail('The selected targets have nothing to mutate. See test/mutation/targets.ts.');
const sample = draw(candidates, Number(options.seed), Number(options.count));
console.log(`Seed ${options.seed}: ${sample.length} of ${candidates.length} possible mutants`);
if (options.list) {
  // An immediate exit would truncate the output to a pipe.
  await new Promise((resolve) => {
    process.stdout.write(sample.map(({ mutant }) => `${describe(mutant)}\n`).join(''), resolve);
  });
  process.exit(0);
}

// The sandbox hides /tmp.
const copy = copyWorkspace('/var/tmp', ['test', 'examples', 'docs', 'tools']);
process.on('exit', () => rmSync(copy, { recursive: true, force: true }));
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => process.exit(130));

/** Returns the first failure, or undefined if all tests pass. */
function firstFailure(tests: readonly string[], limitMs: number): string | undefined {
  const writable = join(copy, 'node_modules');
  const { status, signal, stdout, stderr, error } = spawnSync(
    join(copy, 'test/mutation/sandbox'),
    [writable, process.execPath, 'test/mutation/run-tests.ts', ...tests],
    {
      cwd: copy,
      env: { ...process.env, NODE_COMPILE_CACHE: join(writable, '.cache', 'compiled-tests') },
      encoding: 'utf8',
      timeout: limitMs,
      killSignal: 'SIGKILL',
    },
  );
  if (error !== undefined && 'code' in error && error.code === 'ETIMEDOUT') return timedOut;
  if (status !== 0)
    fail(`Cannot run the tests: ${error?.message ?? `the sandbox ended with ${signal ?? status}\n${stderr}`}`);
  const verdict = stdout.trimEnd().split('\n').at(-1);
  return verdict === 'passed' ? undefined : verdict;
}

/** Checks that the tests pass without a mutant, and derives the time limit from their duration. */
function timeLimitOf(target: Target): number {
  const began = performance.now();
  const failure = firstFailure(testsOf(target), unchangedLimitMs);
  if (failure !== undefined) fail(`The tests of "${target.name}" fail without a mutant: ${failure}`);
  return Math.ceil(Math.max(limitMinMs, slowdownMax * (performance.now() - began)));
}

/** Errors in other files do not count, because the copy lacks parts of the repository. */
function hasTypeError(file: string): boolean {
  if (!file.endsWith('.ts')) return false;
  // An unused name is only a side effect of the mutation.
  const compilerOptions = { noUnusedLocals: false, noUnusedParameters: false, allowUnreachableCode: true };
  const project = join(copy, 'tsconfig.mutant.json');
  writeFileSync(project, JSON.stringify({ extends: './tsconfig.json', compilerOptions, include: [file] }));
  const tsc = join(root, 'node_modules/.bin/tsc');
  const { stdout, error } = spawnSync(tsc, ['--project', project], { cwd: copy, encoding: 'utf8' });
  if (error !== undefined) fail(`Cannot run the type checker: ${error.message}`);
  return stdout.includes(`${file}(`);
}

const counts = { caught: 0, invalid: 0, SURVIVED: 0 };

function judge(mutant: Mutant, target: Target, limitMs: number): readonly [keyof typeof counts, detail: string] {
  const path = join(copy, mutant.file);
  const source = readFileSync(path, 'utf8');
  const isNamesake = (test: string): boolean => basename(test).startsWith(basename(path, extname(path)));
  const ordered = testsOf(target).toSorted((a, b) => Number(isNamesake(b)) - Number(isNamesake(a)));
  writeFileSync(path, applied(source, mutant));
  const failure = firstFailure(ordered, limitMs);
  const isRejected = failure === undefined && hasTypeError(mutant.file);
  writeFileSync(path, source);
  // A timeout proves nothing if the machine has become much slower since the limit was measured.
  const currentLimitMs = failure === timedOut ? timeLimitOf(target) : limitMs;
  if (currentLimitMs > 2 * limitMs) return judge(mutant, target, currentLimitMs);
  if (failure !== undefined) return ['caught', `${mutant.file}:${mutant.line} by ${failure}`];
  return [isRejected && !hasTypeError(mutant.file) ? 'invalid' : 'SURVIVED', describe(mutant)];
}

for (const [target, own] of Map.groupBy(sample, (one) => one.target)) {
  const limitMs = timeLimitOf(target);
  for (const { mutant } of own) {
    const [verdict, detail] = judge(mutant, target, limitMs);
    await setImmediate(); // lets a signal end the run
    counts[verdict] += 1;
    console.log(`${verdict.padEnd(8)} ${detail}`);
  }
}
const { caught, invalid, SURVIVED: survivors } = counts;
console.log(
  `Seed ${options.seed}: ${caught} of ${caught + survivors} mutants were caught; ${invalid} more were invalid`,
);
if (survivors > 0) process.exitCode = 1;
