/**
 * Measures the CPU milliseconds of a decision: Systole's in this process and as a separate process, and Pacemaker's.
 */
import { type Cib, importCib } from '@systole/cib';
import { spawnSync } from 'node:child_process';
import { cpSync, existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { constants, tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { root } from '../../support/repository.ts';
import { median } from '../../lab/figures.ts';
import { schedule } from '../../support/engine.ts';

/** The time for which the generated clusters are scheduled. */
export const at = Date.UTC(2026, 6, 1);

/** The CPU time of all threads, including garbage collection. */
const cpuMs = (): number => {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1000;
};

export function timed<T>(work: () => T): readonly [T, number] {
  const before = cpuMs();
  const result = work();
  return [result, cpuMs() - before];
}

export interface Cost {
  readonly importMs: number;
  readonly firstMs: number;
  /** The median and the minimum of all runs after the first. */
  readonly warmMs: number;
  readonly leastMs: number;
  readonly warm: readonly number[];
  readonly actions: number;
}

export function readCib(file: string): Cib {
  const imported = importCib(readFileSync(file, 'utf8'));
  if (!imported.ok) throw new Error(`${file}: ${imported.error.message}`);
  return imported.value.cib;
}

export function ours(file: string, runs: number): Cost {
  const [cib, importMs] = timed(() => readCib(file));
  const times: number[] = [];
  let actions = 0;
  for (let run = 0; run <= runs; run += 1) {
    const [decision, ms] = timed(() => schedule(cib, { now: at }));
    actions = decision.transition.actions.length;
    times.push(ms);
  }
  const warm = times.slice(1);
  return {
    importMs,
    firstMs: times[0] ?? Number.NaN,
    warmMs: median(warm),
    leastMs: Math.min(...warm),
    warm,
    actions,
  };
}

/** The minimum number of runs for a mean, and the time after which no further run starts. */
const RUNS_MIN = 4;
const ENOUGH_MS = 400;

/** The mean of many runs, which includes garbage collection in its true proportion. Used to compare sizes. */
export function meanMs(file: string): number {
  const cib = readCib(file);
  schedule(cib, { now: at });
  let runs = 0;
  let total = 0;
  while (runs < RUNS_MIN || total < ENOUGH_MS) {
    total += timed(() => schedule(cib, { now: at }))[1];
    runs += 1;
  }
  return total / runs;
}

export type Measured = number | 'too long' | undefined;

/** The exit status that bash reports for a program that exceeded its CPU limit. */
const ENDED_BY_LIMIT = 128 + constants.signals.SIGXCPU;

/** The user and system CPU time of a command: `too long` if it exceeded `limitS`, undefined if it failed. */
export function processMs(command: readonly string[], limitS = 120): Measured {
  const script = `ulimit -S -t ${limitS}; TIMEFORMAT='%U %S'; time "$@" >/dev/null 2>&1`;
  const { stderr, status } = spawnSync('bash', ['-c', script, 'bash', ...command], { encoding: 'utf8' });
  if (status === ENDED_BY_LIMIT) return 'too long';
  const match = /([\d.]+) ([\d.]+)\s*$/.exec(stderr);
  return status === 0 && match !== null ? (Number(match[1]) + Number(match[2])) * 1000 : undefined;
}

export const hasPeer = spawnSync('crm_simulate', ['--version']).status === 0;

export const peerVersion = (): string =>
  hasPeer
    ? (spawnSync('crm_simulate', ['--version'], { encoding: 'utf8' }).stdout.split('\n')[0] ?? '')
    : 'not installed';

const built = join(root, 'dist/bin/systole');

/** The commands that schedule one file: from source, and bundled if `npm run build` has been run. */
export const commands = {
  sources: (file: string) => [process.execPath, join(root, 'packages/cli/bin/systole.js'), ...simulation(file)],
  built: (file: string) => (existsSync(built) ? [process.execPath, built, ...simulation(file)] : undefined),
  peer: (file: string) => ['crm_simulate', '-R', '-Q', '-x', file, '-G', '/dev/null'],
};

const simulation = (file: string): readonly string[] => ['simulate', '--format', 'json', '--xml', file];

const peerRepeating = (folder: string, count: number, limitS: number): Measured =>
  processMs(['crm_simulate', '--profile', folder, '--repeat', String(count)], limitS);

/**
 * Pacemaker's cost of one additional decision for each file in a directory, and of a whole process that makes one
 * decision.
 */
export function peerOf(folder: string, repeats: number, limitS: number): { scheduleMs: Measured; processMs: Measured } {
  const run = (count: number): Measured => peerRepeating(folder, count, limitS);
  const once = run(1);
  if (typeof once !== 'number') return { scheduleMs: once, processMs: once };
  const more = run(1 + repeats);
  return { scheduleMs: typeof more === 'number' ? Math.max(0, more - once) / repeats : more, processMs: once };
}

/** Like `peerOf`, for one file. */
export const peerOfFile = (file: string, repeats: number, limitS: number): ReturnType<typeof peerOf> =>
  inOwnFolder(file, (folder) => peerOf(folder, repeats, limitS));

/**
 * Pacemaker's cost of a second decision: `runs` processes that decide twice, each minus the median of three that decide
 * once.
 */
export const peerDecisions = (file: string, runs: number, limitS: number): readonly Measured[] =>
  inOwnFolder(file, (folder) => {
    const once = Array.from({ length: 3 }, () => peerRepeating(folder, 1, limitS));
    if (!once.every((ms) => typeof ms === 'number')) return once;
    const twice = Array.from({ length: runs }, () => peerRepeating(folder, 2, limitS));
    return twice.map((ms) => (typeof ms === 'number' ? Math.max(0, ms - median(once)) : ms));
  });

function inOwnFolder<T>(file: string, work: (folder: string) => T): T {
  const own = mkdtempSync(join(tmpdir(), 'systole-bench-peer-'));
  try {
    cpSync(file, join(own, 'cib.xml'));
    return work(own);
  } finally {
    rmSync(own, { recursive: true });
  }
}
