/**
 * `npm run fuzz -- [SECONDS [TARGET]]`: a coverage-guided fuzzer. It saves inputs that reach new code in `corpus.json`,
 * which `corpus.test.ts` replays.
 *
 * V8 reports which blocks ran (`Profiler.takePreciseCoverage`), so no instrumentation or package is needed. An input
 * that takes a function through a new set of blocks is kept and mutated further. An input that violates an invariant
 * ends the search; it is minimized and saved, so that `npm run test:all -- fuzz` fails until the bug is fixed. The search runs
 * in a worker thread, so that an input which never terminates can be reported.
 *
 * jazzer.js is not used because it needs a native addon, and instruments only CommonJS.
 */
import { Session } from 'node:inspector';
import process from 'node:process';
import { isMainThread, Worker, workerData } from 'node:worker_threads';
import { seededRandom } from '@systole/kernel';
import { seedOr } from '../support/tier.ts';
import { fromHex, keptFor, saveCorpus, targets, toHex } from './corpus.ts';
import type { Target } from './script.ts';

/** The maximum number of saved inputs per target, which keeps the corpus small. */
const keptMax = 40;
const programMax = 200;
/**
 * An input normally takes about 20 ms, or ten times that on a busy host. After this long it counts as an endless loop.
 */
const endlessMs = 20_000;

class Coverage {
  readonly #session = new Session();
  readonly #seen = new Set<string>();
  readonly #covers: RegExp;

  constructor(covers: RegExp) {
    this.#covers = covers;
    this.#session.connect();
    this.#session.post('Profiler.enable');
    this.#session.post('Profiler.startPreciseCoverage', { callCount: false, detailed: true });
  }

  /** The number of functions that have run through a new set of blocks since the last call. */
  takeNewPaths(): number {
    let found = 0;
    // The session belongs to this thread, so the callback runs before `post` returns.
    this.#session.post('Profiler.takePreciseCoverage', (_error, { result }) => {
      for (const { url, functions } of result) {
        if (!this.#covers.test(url)) continue;
        for (const { ranges } of functions) {
          if (ranges[0]?.count === 0) continue;
          const path = ranges.map(({ startOffset, count }) => `${startOffset}${count === 0 ? '-' : '+'}`).join();
          const key = `${url}:${path}`;
          if (!this.#seen.has(key)) found += 1;
          this.#seen.add(key);
        }
      }
    });
    return found;
  }
}

const random = seededRandom(seedOr(1));

function varied(program: Uint8Array, others: readonly Uint8Array[]): Uint8Array {
  const bytes = [...program];
  const changes = 1 + random.integer(6);
  for (let change = 0; change < changes; change++) {
    const at = random.integer(bytes.length + 1);
    const other = others[random.integer(others.length)] ?? program;
    const from = random.integer(other.length + 1);
    const part = [...other.subarray(from, from + 1 + random.integer(16))];
    const kind = random.integer(5);
    if (kind === 0) bytes[at] = random.integer(256);
    else if (kind === 1) bytes.splice(at, 0, random.integer(256));
    else if (kind === 2) bytes.splice(at, 1 + random.integer(8));
    else if (kind === 3) bytes.splice(at, 0, ...part);
    else bytes.splice(at, part.length, ...part);
  }
  return Uint8Array.from(bytes.slice(0, programMax), (byte) => byte & 255);
}

/** Shows the main thread the current input: a change counter, the length, and then the bytes. */
const running = isMainThread ? new Uint8Array(new SharedArrayBuffer(programMax + 2)) : (workerData as Uint8Array);

/** Runs the input, and returns the error if it fails. */
function failure(target: Target, program: Uint8Array): string | undefined {
  running.set([(running[0] as number) + 1, program.length, ...program]);
  try {
    target.run(program);
    return undefined;
  } catch (error) {
    return error instanceof Error ? (error.stack ?? error.message) : String(error);
  }
}

function shortened(target: Target, program: Uint8Array): Uint8Array {
  let shortest = program;
  for (let at = 0; at < shortest.length;) {
    const without = Uint8Array.from([...shortest.subarray(0, at), ...shortest.subarray(at + 1)]);
    if (failure(target, without) === undefined) at += 1;
    else shortest = without;
  }
  return shortest;
}

function search(name: string, target: Target, ms: number): void {
  const coverage = new Coverage(target.covers);
  const { broke, reach } = keptFor(name);
  const kept: { readonly program: Uint8Array; readonly newPaths: number }[] = [];
  const consider = (program: Uint8Array): void => {
    const wrong = failure(target, program);
    if (wrong !== undefined) {
      const shortest = toHex(shortened(target, program));
      if (!broke.includes(shortest)) broke.push(shortest);
      saveCorpus();
      console.log(`${name}: ${shortest}\n${wrong}`);
      process.exit(1);
    }
    const newPaths = coverage.takeNewPaths();
    if (newPaths > 0) kept.push({ program, newPaths });
  };
  for (const program of [...target.seeds(), ...[...broke, ...reach].map(fromHex)]) consider(program);
  const end = performance.now() + ms;
  let runs = 0;
  for (; performance.now() < end; runs++) {
    const programs = kept.map(({ program }) => program);
    consider(varied(programs[random.integer(programs.length)] as Uint8Array, programs));
  }
  const most = kept.toSorted((a, b) => b.newPaths - a.newPaths).slice(0, keptMax);
  reach.splice(0, reach.length, ...most.map(({ program }) => toHex(program)));
  saveCorpus();
  console.log(`${name}: ${runs} programs, ${kept.length} of them reached something new`);
}

const [seconds = '20', only] = process.argv.slice(2);
const chosen = Object.entries(targets).filter(([name]) => only === undefined || name === only);
if (isMainThread) {
  const worker = new Worker(import.meta.filename, { argv: process.argv.slice(2), workerData: running });
  worker.on('exit', (code) => process.exit(code));
  let last = toHex(running);
  setInterval(() => {
    const now = toHex(running);
    if (now === last && running[1] !== 0) {
      console.log(`does not end: ${toHex(running.subarray(2, 2 + (running[1] as number)))}`);
      process.exit(1);
    }
    last = now;
  }, endlessMs);
} else for (const [name, target] of chosen) search(name, target, (Number(seconds) * 1000) / chosen.length);
