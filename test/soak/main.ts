/** `npm run soak`: starts one worker per cluster, tells them when to stop, and prints the summary. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, rmdirSync } from 'node:fs';
import { constants, tmpdir } from 'node:os';
import { join } from 'node:path';
import { soakMistakes } from '../mistakes/soak.ts';
import { buildPrograms } from '../support/build.ts';
import { type JobOptions, parseOptions, type SoakOptions, usage } from './options.ts';
import type { SoakEvent } from './report.ts';
import { Summary, table } from './summary.ts';

const exitStatus = { passed: 0, violated: 1, failed: 2, usage: 64 };

/** In its own session, so that Ctrl-C reaches only this process. It is killed when this process exits. */
function startWorker(work: string, job: JobOptions): ChildProcess {
  const worker = [process.execPath, join(import.meta.dirname, 'worker.ts'), work, JSON.stringify(job)];
  return spawn('setpriv', ['--pdeathsig', 'KILL', 'unshare', '--mount', ...worker], {
    stdio: ['ignore', 'inherit', 'inherit', 'ipc'],
    detached: true,
  });
}

async function soak(options: SoakOptions): Promise<number> {
  const programs = options.programs ?? (await buildPrograms());
  const [summary, begin, running] = [new Summary(), performance.now(), new Set<ChildProcess>()];
  const elapsedMinutes = (): number => (performance.now() - begin) / 60_000;
  const stop = (): void => {
    for (const worker of running) if (worker.connected) worker.send('stop');
    running.clear();
  };
  mkdirSync(options.logs, { recursive: true });
  // Only a mount point: each worker mounts its own file system there.
  const work = mkdtempSync(join(tmpdir(), 'soak-'));
  process.once('exit', () => rmdirSync(work));
  process.once('SIGTERM', () => process.exit(128 + constants.signals.SIGTERM));
  process.once('SIGINT', () => {
    console.log('Stopping after the current round. Press Ctrl-C again to abort.');
    stop();
  });

  const results = options.jobs.map(async (job) => {
    const name = `seed ${job.seed} (${job.topology})`;
    const worker = startWorker(work, { ...job, programs });
    running.add(worker);
    worker.on('message', (event: SoakEvent) => {
      summary.add(name, event);
      if (event.type === 'violation') console.log(`${name}, round ${event.round}: ${event.oracle}: ${event.text}`);
      if (event.type === 'fault' && summary.faults % 200 === 0)
        console.log(`${summary.faults} faults after ${elapsedMinutes().toFixed(1)} minutes`);
      const hasFailed = options.failsFast && summary.violations > 0;
      if (hasFailed || summary.faults >= options.faults || elapsedMinutes() >= options.minutes) stop();
    });
    const [code] = (await once(worker, 'close')) as [number | null];
    if (code !== 0) console.error(`${name} could not continue; see ${job.logFile}`);
    return code === 0;
  });
  const haveAllFinished = (await Promise.all(results)).every(Boolean);

  console.log(`\n${summary.format()}\n\n${summary.faults} faults in ${elapsedMinutes().toFixed(1)} minutes.`);
  if (summary.violations === 0) return haveAllFinished ? exitStatus.passed : exitStatus.failed;
  console.log(`The logs are in ${options.logs}. To repeat a round, add --seed SEED --from ROUND --jobs 1 --faults 1.`);
  return exitStatus.violated;
}

async function mistakes(options: SoakOptions, count: number): Promise<number> {
  const programs = options.programs ?? (await buildPrograms());
  mkdirSync(options.logs, { recursive: true });
  const results = await Promise.all(
    options.jobs.map(async ({ seed, firstRound: first, profile, logFile }) => {
      const { rows, hasHarmed } = await soakMistakes({
        seed,
        first,
        count,
        profile,
        programs,
        logFile,
        failsFast: options.failsFast,
      });
      console.log(`\nseed ${seed}\n${table(rows)}`);
      return hasHarmed;
    }),
  );
  if (!results.includes(true)) return exitStatus.passed;
  console.log(`The logs are in ${options.logs}. To repeat a mistake, add --seed SEED --from NUMBER --mistakes 1.`);
  return exitStatus.violated;
}

async function main(): Promise<number> {
  let options: SoakOptions;
  try {
    options = parseOptions(process.argv.slice(2));
  } catch (error) {
    console.error(`${(error as Error).message}\nRun "npm run soak -- --help" for the options.`);
    return exitStatus.usage;
  }
  if (options.wantsHelp) {
    console.log(usage);
    return exitStatus.passed;
  }
  if (process.getuid?.() === 0)
    return options.mistakes === undefined ? soak(options) : mistakes(options, options.mistakes);
  console.error('The soak needs root: it creates namespaces and mounts loop devices.');
  return exitStatus.failed;
}

process.exitCode = await main();
