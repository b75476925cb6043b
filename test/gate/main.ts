/** `node main.ts list|run|restart CHECKOUT COMMIT [PART...]`. `.ci/gate` calls it, and describes the arguments. */
import { spawn } from 'node:child_process';
import { addAbortListener, once } from 'node:events';
import { closeSync, mkdirSync, openSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { root } from '../support/repository.ts';
import { attemptOfCi } from './ci-results.ts';
import { hashOf, readTree } from './inputs.ts';
import { budgetedParts, budgetSeconds, gateParts, type Part } from './parts.ts';
import {
  type Attempt,
  cpuSecondsOf,
  readResults,
  type Result,
  resultAfter,
  resultsFile,
  type State,
  stateOf,
  writeByPart,
} from './results.ts';
import { runAll } from './schedule.ts';

const [mode, checkout = root, commit = 'HEAD', ...prefixes] = process.argv.slice(2);
const all = gateParts();
const names = all.map(({ name }) => name);
for (const prefix of prefixes.filter((one) => !names.some((name) => name.startsWith(one)))) {
  console.error(`No part starts with "${prefix}". Parts: ${names.join(' ')}`);
  process.exit(64);
}
const selects = (word: string, name: string): boolean => (names.includes(word) ? name === word : name.startsWith(word));
const selected = all.filter(({ name }) => prefixes.length === 0 || prefixes.some((word) => selects(word, name)));

const tree = readTree(root, commit);
const hashes = new Map(selected.map((part) => [part, hashOf(part, tree)]));
const logs = join(checkout, '.ci/results/gate');
const state = (part: Part): State => stateOf(readResults(checkout)[part.name], hashes.get(part) ?? '');
const isOpen = (part: Part): boolean => !['passed', 'FLAKY'].includes(state(part));

function show(part: Part): void {
  const result = readResults(checkout)[part.name];
  const cost = result?.cpuSeconds === undefined ? 'in CI' : `${result.cpuSeconds} s of CPU time`;
  const times = result === undefined ? '' : `${String(result.seconds).padStart(5)} s, ${cost}`;
  console.log(`${part.name.padEnd(40)}${state(part).padEnd(9)}${times}`.trimEnd());
}

function record(part: Part, attempt: Attempt): Result {
  const results = readResults(checkout);
  const result = resultAfter(results[part.name], attempt);
  const current = Object.entries(results).filter(([name]) => names.includes(name));
  writeByPart(join(checkout, resultsFile), { ...Object.fromEntries(current), [part.name]: result });
  show(part);
  return result;
}

const interrupted = new AbortController();
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => interrupted.abort());

async function run(part: Part): Promise<void> {
  const base = join(logs, part.name);
  writeFileSync(`${base}.skips`, '');
  const log = openSync(`${base}.log`, 'w');
  const began = performance.now();
  const child = spawn(join(import.meta.dirname, 'run-part'), [part.kind, `${base}.cpu`, part.command], {
    env: { ...process.env, TEST_SKIPS_FILE: `${base}.skips` },
    stdio: ['ignore', log, log],
    detached: true,
  });
  closeSync(log);
  using _listener = addAbortListener(interrupted.signal, () => child.kill());
  const [status] = (await once(child, 'exit')) as [number | null];
  // Most parts continue after a failure, so one that was interrupted may already have reported one.
  const hasReportedFailure = new RegExp(process.env['FAILURE_PATTERN'] ?? '', 'mu').test(
    readFileSync(`${base}.log`, 'utf8'),
  );
  if (interrupted.signal.aborted && status !== 0 && !hasReportedFailure) return;
  const result = record(part, {
    inputs: hashes.get(part) ?? '',
    hasPassed: status === 0,
    seconds: Math.round((performance.now() - began) / 1000),
    cpuSeconds: Math.round(Number(/^usage_usec (\d+)/mu.exec(readFileSync(`${base}.cpu`, 'utf8'))?.[1]) / 1e6),
  });
  if (result.hasPassed) process.stdout.write(readFileSync(`${base}.skips`, 'utf8'));
  else renameSync(`${base}.log`, `${base}.failed-${result.failures}.log`);
}

if (mode === 'list') selected.forEach(show);
else {
  mkdirSync(logs, { recursive: true });
  // A failure in the gate is not cancelled by an earlier pass in CI.
  for (const part of selected.filter((one) => mode === 'run' && isOpen(one) && state(one) !== 'FAILED')) {
    const attempt = attemptOfCi(checkout, part, hashes.get(part) ?? '');
    if (attempt !== undefined) record(part, attempt);
  }
  const due = selected.filter((part) => mode === 'restart' || isOpen(part));
  console.log(`Running ${due.length} of ${selected.length} parts; the logs are in ${logs}`);
  await runAll(due, Number(process.env['JOBS'] ?? 4), run, interrupted.signal);
  console.log(`Commit ${resultsFile} to keep the results.`);
}

const listOf = (parts: readonly Part[]): string => parts.map(({ name }) => name).join(' ');
const [failed, flaky] = (['FAILED', 'FLAKY'] as const).map((one) =>
  listOf(selected.filter((part) => state(part) === one)),
);
const passed = selected.filter((part) => !isOpen(part)).length;
const cpuSeconds = cpuSecondsOf(readResults(checkout), budgetedParts(all));
console.log(`\n${passed} of ${selected.length} parts have passed on ${commit}.`);
console.log(
  `The recorded parts take ${Math.round(cpuSeconds / 60)} of the gate's ${budgetSeconds / 60} minutes of CPU time.`,
);
if (flaky) console.log(`FLAKY, so explain their earlier failures before a release: ${flaky}`);
if (failed) console.log(`Failed: ${failed}`);
if (cpuSeconds > budgetSeconds)
  console.log('That is too much: move tests that no guarantee cites to the search, in test/tiers/table.ts.');
process.exitCode = passed === selected.length && cpuSeconds <= budgetSeconds ? 0 : 1;
