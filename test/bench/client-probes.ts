/**
 * Measures what the client probes cost an idle node. Two copies of the tutorial's cluster run at the same time, one with
 * the probes and one without, and swap roles after each round. CPU time covers all processes of a machine, including nginx.
 *
 *   npm run bench -- client-probes [--rounds 4] [--seconds 60]
 *
 * Requires root and nginx.
 */
import os from 'node:os';
import { parseArgs } from 'node:util';
import { sleep } from '../lab/command.ts';
import { positiveInteger, sideBySide, spread } from '../lab/figures.ts';
import { openInstalledMachines } from '../lab/installed-machines.ts';
import { spentMs } from '../lab/spent.ts';
import { buildVersion } from '../support/build.ts';
import { Site, systole } from './hot-standby/managers.ts';

const nodes = ['n1', 'n2', 'n3'];
/** Two rounds of probes. An instance checks its sockets more often until another node has reached it. */
const settleMs = 20_000;

/** The nodes' mean CPU usage, in percent of one core. */
async function cpuShare({ lab }: Site, seconds: number): Promise<number> {
  const totalMs = (): number => nodes.reduce((sum, node) => sum + spentMs(lab.machine(node)), 0);
  const [before, began] = [totalMs(), performance.now()];
  await sleep(seconds * 1000);
  return (100 * (totalMs() - before)) / nodes.length / (performance.now() - began);
}

export async function run(args: readonly string[]): Promise<void> {
  const { values } = parseArgs({
    args: [...args],
    options: { rounds: { type: 'string', default: '4' }, seconds: { type: 'string', default: '60' } },
  });
  const rounds = positiveInteger('--rounds', values.rounds);
  const seconds = positiveInteger('--seconds', values.seconds);
  const { debianPackage, checkout } = await buildVersion();
  await using stack = new AsyncDisposableStack();
  const open = async (): Promise<Site> => {
    const site = new Site(stack.use(await openInstalledMachines(debianPackage, nodes)));
    await systole(site, checkout).install();
    return site;
  };
  let [probed, unprobed] = [await open(), await open()];
  const shares: { readonly on: number; readonly off: number }[] = [];
  while (shares.length < rounds) {
    await probed.sh('n1', 'systole configure rsc_defaults client-probes=true; truncate -s 0 /var/log/nginx/access.log');
    await unprobed.sh('n1', 'systole configure rsc_defaults client-probes=false');
    await probed.until('n1', 'grep -q systole-probe /var/log/nginx/access.log');
    await sleep(settleMs);
    const [on, off] = await Promise.all([cpuShare(probed, seconds), cpuShare(unprobed, seconds)]);
    shares.push({ on, off });
    console.error(`  with probes ${on.toFixed(2)}, without ${off.toFixed(2)}, load ${os.loadavg()[0]?.toFixed(1)}`);
    [probed, unprobed] = [unprobed, probed];
  }
  const sides = sideBySide(
    [
      ['with probes', shares.map(({ on }) => on)],
      ['without', shares.map(({ off }) => off)],
    ],
    2,
  );
  console.log(
    `CPU per node, % of a core: ${sides}; difference ${spread(
      shares.map(({ on, off }) => on - off),
      2,
    )}`,
  );
}
