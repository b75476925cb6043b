/**
 * Measures how long the installed shell takes for a command, including its start-up.
 *
 *   npm run bench -- shell [--rounds 21] [--release COMMIT]
 *
 * Each contender is an empty cluster of one machine, with the Node.js of its own package. `--release` adds an earlier commit,
 * and the contenders take turns. Requires root.
 */
import os from 'node:os';
import { parseArgs } from 'node:util';
import { positiveInteger, sideBySide } from '../lab/figures.ts';
import { SystemdCluster } from '../lab/systemd-cluster.ts';
import { buildVersion } from '../support/build.ts';

const commands = ['--version', 'status', 'configure show'];

interface Times {
  readonly wallMs: number;
  readonly cpuMs: number;
}

async function timesOf(cluster: SystemdCluster, command: string): Promise<Times> {
  const output = await cluster.sh('n1', `TIMEFORMAT='%3R %3U %3S'; time systole ${command} >/dev/null 2>&1`);
  const [wallMs = 0, userMs = 0, systemMs = 0] = output.split(' ').map((seconds) => 1000 * Number(seconds));
  return { wallMs, cpuMs: userMs + systemMs };
}

export async function run(args: readonly string[]): Promise<void> {
  const { values } = parseArgs({
    args: [...args],
    options: { rounds: { type: 'string', default: '21' }, release: { type: 'string' } },
  });
  const rounds = positiveInteger('--rounds', values.rounds);
  await using stack = new AsyncDisposableStack();
  const contenders: { readonly name: string; readonly cluster: SystemdCluster }[] = [];
  for (const commit of values.release === undefined ? [undefined] : [undefined, values.release]) {
    const cluster = stack.use(await SystemdCluster.open((await buildVersion(commit)).debianPackage, ['n1']));
    await cluster.form();
    contenders.push({ name: commit ?? 'Systole', cluster });
  }
  console.log(`Median (range) of ${rounds} rounds.`);
  for (const command of commands) {
    const results = contenders.map((one) => ({ ...one, samples: [] as Times[] }));
    for (const { cluster } of results) await timesOf(cluster, command); // fills the compile cache
    for (let round = 0; round < rounds; round++)
      for (const { cluster, samples } of results) samples.push(await timesOf(cluster, command));
    const compared = (figure: keyof Times): string =>
      sideBySide(results.map(({ name, samples }) => [name, samples.map((one) => one[figure])]));
    console.log(`systole ${command}; load ${os.loadavg()[0]?.toFixed(1)}`);
    console.log(`  CPU time, ms: ${compared('cpuMs')}\n  Elapsed time, ms: ${compared('wallMs')}`);
  }
}
